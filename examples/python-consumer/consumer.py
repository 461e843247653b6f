"""A Lambda consumer of a standard queue that skips duplicates, with Powertools for AWS Lambda.

IDEMPOTENCY_TABLE names a table with the partition key `id` and the TTL attribute `expiration`.
"""

import os

from aws_lambda_powertools.utilities import batch, idempotency

from spanmq_id import get_message_id

processor = batch.BatchProcessor(batch.EventType.SQS)
store = idempotency.DynamoDBPersistenceLayer(os.environ["IDEMPOTENCY_TABLE"])
config = idempotency.IdempotencyConfig(
    # Copies of one message in different queues have the same id.
    event_key_jmespath="[queue, id]",
    # The default is an hour, but SQS can keep a duplicate for 14 days.
    expires_after_seconds=15 * 24 * 3600,
)


def handler(event, context):
    # This lets a retry take over the messages of an invocation that timed out.
    config.register_lambda_context(context)
    return batch.process_partial_response(event, handle_record, processor, context)


def handle_record(record):
    message_id = get_message_id(record.raw_event)
    bill(message={"queue": record.event_source_arn, "id": message_id, "body": record.body})


@idempotency.idempotent_function(
    data_keyword_argument="message", persistence_store=store, config=config
)
def bill(message: dict) -> str:
    print(f"billed {message['id']}")
    return "billed"
