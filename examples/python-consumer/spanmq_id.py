"""Reads a message's SpanMQ id from a record of a queue's Lambda event. Verifies no signature."""

import base64
import hashlib
import json


def get_message_id(record: dict) -> str:
    """Returns the id that all copies of a message share. SQS gives each its own messageId."""
    text = record.get("messageAttributes", {}).get("SpanMQ", {}).get("stringValue", "{}")
    header = json.loads(text if text.startswith("{") else base64.b64decode(text))
    if "id" in header:
        return header["id"]
    # The message has passed no broker. It is a direct send, or comes from a plain producer.
    if "token" in header:
        return derive_id(header["destination"], header["token"], record["body"])
    return header.get("directId", record["messageId"])


def derive_id(destination: str, token: str, body: str) -> str:
    """Computes the id that a broker gives to another copy of the same send."""
    prefix = json.dumps([destination, token], separators=(",", ":"), ensure_ascii=False)
    digest = hashlib.sha256((prefix + body).encode()).hexdigest()
    return f"{digest[:8]}-{digest[8:12]}-8{digest[13:16]}-8{digest[17:20]}-{digest[20:32]}"
