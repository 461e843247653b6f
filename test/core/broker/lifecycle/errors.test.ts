import { describe, expect, test } from "vitest";
import {
  describeBlockedDestroy,
  describeBlockedUpdate,
} from "../../../../core/broker/lifecycle/errors.ts";
import { brokerId, linkId } from "../../../../core/ids.ts";

const us = brokerId("us");
const left = [
  { queue: "spanmq-orders-us-sys-ingress", messages: 1 },
  { queue: "spanmq-orders-us-q-orders-new", messages: 12 },
];

describe("the refusal message", () => {
  test("for a teardown lists each queue with its count and gives advice", () => {
    expect(describeBlockedDestroy(us, left)).toBe(
      "broker us still holds messages, so nothing was deleted and it keeps running: " +
        "spanmq-orders-us-sys-ingress (1), spanmq-orders-us-q-orders-new (12). " +
        "Consume, move or purge them and destroy again. " +
        'To delete a broker with its messages, deploy it with "removalPolicy": "destroy" ' +
        "before the first attempt to destroy it.",
    );
  });

  test("for a deployment explains the two-step removal", () => {
    const message = describeBlockedUpdate(us, { running: [], left });
    expect(message).toMatch(
      /^this deployment of broker us .* spanmq-orders-us-q-orders-new \(12\)\. .*two deployments/,
    );
    expect(message).toContain('"removalPolicy": "destroy"');
  });

  test("for a deployment explains how to remove a JMS bridge", () => {
    const parked = [{ queue: "spanmq-orders-us-sys-bridge-archive-undelivered", messages: 3 }];
    expect(describeBlockedUpdate(us, { running: [], left: parked })).toContain(
      'Remove a JMS bridge in the same way: give it "removed": true, ' +
        "wait until its own queues are empty, " +
        "then delete it from the configuration. ",
    );
  });

  test("for a deployment lists running links and their reasons before the queues", () => {
    const running = [
      {
        link: linkId(us, "us-eu"),
        why: "is draining: 3 messages undelivered, 1 topics subscribed",
      },
    ];
    expect(describeBlockedUpdate(us, { running, left })).toContain(
      "rolled back: link us:us-eu is draining: 3 messages undelivered, 1 topics subscribed; spanmq-orders-us-sys-ingress (1), ",
    );
  });

  test("is absent when nothing remains", () => {
    expect(describeBlockedUpdate(us, { running: [], left: [] })).toBeUndefined();
  });

  test("is shortened to fit CloudFormation's limit", () => {
    const many = Array.from({ length: 500 }, (_, i) => ({
      queue: `spanmq-orders-us-q-${"x".repeat(50)}${i}`,
      messages: i + 1,
    }));
    expect(describeBlockedDestroy(us, many)).toMatch(/\(20\), 480 more queues\. /);
    expect(describeBlockedDestroy(us, many).length).toBeLessThan(3_000);
  });
});
