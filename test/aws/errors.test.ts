import { NotFoundException, SNSServiceException } from "@aws-sdk/client-sns";
import { QueueDoesNotExist, SQSServiceException } from "@aws-sdk/client-sqs";
import { describe, expect, test } from "vitest";
import { AwsSetupError } from "../../aws/clients/setup.ts";
import {
  classifyFailedEntry,
  classifySendError,
  isAccessDenied,
  isNotFoundError,
} from "../../aws/errors.ts";

function sqsError(
  name: string,
  message = "said the service",
  $fault: "client" | "server" = "client",
) {
  return new SQSServiceException({ name, message, $fault, $metadata: {} });
}

function socketError(code: string) {
  return Object.assign(new Error(`connect ${code} 10.0.0.1:443`), { code });
}

function timedOut(message: string) {
  return Object.assign(new Error(message), { name: "TimeoutError" });
}

function repeated(error: object) {
  return Object.assign(error, { $metadata: { attempts: 2 } });
}

describe("classifySendError", () => {
  test.for([
    {
      rule: "classifies a nonexistent queue as missing",
      error: new QueueDoesNotExist({ message: "gone", $metadata: {} }),
      cause: "missing",
    },
    {
      rule: "recognizes the query protocol's code for a missing queue",
      error: sqsError("AWS.SimpleQueueService.NonExistentQueue"),
      cause: "missing",
    },
    {
      rule: "classifies a nonexistent topic as missing",
      error: new NotFoundException({ message: "gone", $metadata: {} }),
      cause: "missing",
    },
    {
      rule: "classifies an SQS access error as denied",
      error: sqsError("AccessDenied"),
      cause: "denied",
    },
    {
      rule: "classifies an SNS authorization error as denied",
      error: sqsError("AuthorizationErrorException"),
      cause: "denied",
    },
    {
      rule: "recognizes throttling",
      error: sqsError("RequestThrottled"),
      cause: "throttled",
    },
    {
      rule: "recognizes throttling that is reported as a server fault",
      error: sqsError("ThrottlingException", "slow down", "server"),
      cause: "throttled",
    },
    {
      rule: "classifies an oversized batch as too large",
      error: sqsError("BatchRequestTooLong"),
      cause: "too-large",
    },
    {
      rule: "classifies an oversized SQS message as too large",
      error: sqsError("InvalidParameterValue", "Message must be shorter than 1 bytes."),
      cause: "too-large",
    },
    {
      rule: "classifies an oversized SNS message as too large",
      error: sqsError("InvalidParameter", "Invalid parameter: Message too long"),
      cause: "too-large",
    },
    {
      rule: "classifies any other client fault as rejected",
      error: sqsError("InvalidMessageContents"),
      cause: "other",
    },
    {
      rule: "classifies a DNS failure as never sent",
      error: socketError("ENOTFOUND"),
      cause: "unreached",
    },
    {
      rule: "classifies a refused connection as never sent",
      error: socketError("ECONNREFUSED"),
      cause: "unreached",
    },
    {
      rule: "finds the connection error code in the cause",
      error: new Error("failed", { cause: socketError("ECONNREFUSED") }),
      cause: "unreached",
    },
    {
      rule: "classifies a setup error as never sent",
      error: new AwsSetupError("no AWS credentials"),
      cause: "unreached",
    },
    {
      rule: "classifies a connection timeout as never sent",
      error: timedOut(
        "the request socket did not establish a connection with the server within the configured timeout of 1000 ms.",
      ),
      cause: "unreached",
    },
  ])("$rule", ({ error, cause }) => {
    expect(classifySendError(error)).toMatchObject({ status: "rejected", cause });
  });

  test.for([
    {
      rule: "a timeout",
      error: timedOut("a request has exceeded the configured 3000 ms requestTimeout"),
    },
    { rule: "a broken connection", error: socketError("ECONNRESET") },
    {
      rule: "a server fault",
      error: new SNSServiceException({
        name: "InternalError",
        message: "",
        $fault: "server",
        $metadata: {},
      }),
    },
    {
      rule: "a denial that did not come from the service",
      error: new Error("Access Denied, says a proxy"),
    },
    { rule: "a thrown value that is not an Error", error: "what?" },
    {
      rule: "a rejected SDK retry",
      error: repeated(sqsError("RequestThrottled")),
    },
    { rule: "an SDK retry that failed to connect", error: repeated(socketError("ECONNREFUSED")) },
  ])("classifies $rule as in doubt", ({ error }) => {
    expect(classifySendError(error)).toMatchObject({ status: "unknown" });
  });
});

test("still detects an oversized message or a missing resource after an SDK retry", () => {
  expect(classifySendError(repeated(sqsError("BatchRequestTooLong")))).toMatchObject({
    status: "rejected",
    cause: "too-large",
  });
  expect(isNotFoundError(repeated(new QueueDoesNotExist({ message: "gone", $metadata: {} })))).toBe(
    true,
  );
});

describe("classifyFailedEntry", () => {
  test.for([
    {
      rule: "classifies a sender fault as rejected",
      code: "InvalidMessageContents",
      senderFault: true,
      answer: { status: "rejected", cause: "other" },
    },
    {
      rule: "classifies a server fault as in doubt",
      code: "InternalError",
      senderFault: false,
      answer: { status: "unknown" },
    },
    {
      rule: "classifies a throttled entry as rejected",
      code: "ThrottlingException",
      senderFault: false,
      answer: { status: "rejected", cause: "throttled" },
    },
  ])("$rule", ({ code, senderFault, answer }) => {
    expect(classifyFailedEntry(code, "", senderFault)).toMatchObject(answer);
  });
});

test.for(["OrderNotFound", "WaitedTooLong", "Throttled", "ENOTFOUND", "KMS"])(
  "ignores the queue name %s in an error message",
  (name) => {
    expect(classifySendError(sqsError("AccessDenied", `no access to ${name}`))).toMatchObject({
      cause: "denied",
    });
    expect(
      classifySendError(sqsError("InternalError", `${name} took too long`, "server")),
    ).toMatchObject({ status: "unknown" });
    expect(classifySendError(new Error(`unreadable response from ${name}`))).toMatchObject({
      status: "unknown",
    });
  },
);

test.for([
  ["KmsNotFound", "denied"],
  ["KMSNotFoundException", "denied"],
  ["KMS.NotFoundException", "denied"],
  ["KmsThrottled", "throttled"],
] as const)("classifies %s as %s", ([code, cause]) => {
  expect(classifySendError(sqsError(code))).toMatchObject({ cause });
});

test.for([
  ["AccessDeniedException", true],
  ["AuthorizationErrorException", true],
  ["ThrottlingException", false],
] as const)("says whether %s is a denial by IAM", ([name, isDenial]) => {
  expect(isAccessDenied(new Error("failed", { cause: sqsError(name) }))).toBe(isDenial);
});
