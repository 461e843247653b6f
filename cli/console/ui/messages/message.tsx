import { type ComponentChildren, Fragment, type VNode } from "preact";
import { useState } from "preact/hooks";
import type { AdminMessage, LargeBody } from "../../../../admin/types/messages.ts";
import { call } from "../shared/api.ts";
import { Badge, Notice, Result } from "../shared/elements.tsx";
import { formatCount, formatDateTime, revealControls, truncate } from "../shared/format.ts";
import { useTask } from "../shared/hooks.ts";

interface MessageContent {
  readonly sentAt: number;
  readonly body: string;
  /** The exact body, for saving. Absent if the page has only its start. */
  readonly original: Pick<AdminMessage, "text" | "base64"> | undefined;
  readonly headers: object;
  readonly properties: object;
  readonly largeBody?: LargeBody | undefined;
  /** A dead letter's error, with its stack frames and causes. */
  readonly error?: string | undefined;
}

/** Message content is untrusted. It reaches the page only as text nodes. */
export function Message({
  sentAt,
  body: inlineBody,
  original,
  headers,
  properties,
  largeBody,
  error,
  children,
  actions,
}: MessageContent & { children?: ComponentChildren; actions?: ComponentChildren }): VNode {
  const [isOpen, setOpen] = useState(false);
  const body = largeBody ? describeStart(largeBody) : inlineBody;
  return (
    <article class="message">
      {children}
      <details onToggle={(event) => setOpen(event.currentTarget.open)}>
        <summary>
          <time class="muted">{formatDateTime(sentAt)}</time>
          {largeBody && <Badge>{formatCount(largeBody.bytes, "byte")}</Badge>}{" "}
          <code>{revealControls(truncate(body, 160)) || "(empty)"}</code>
        </summary>
        {isOpen && (
          <>
            <pre>{revealControls(body)}</pre>
            {largeBody && <LargeBodyDetails {...largeBody} />}
            {!largeBody && original && (
              <div class="row">
                <button
                  type="button"
                  onClick={() => download(original.text ?? toBytes(original.base64))}
                >
                  Save body
                </button>
              </div>
            )}
            {error && (
              <>
                <h3>Error</h3>
                <pre>{revealControls(error)}</pre>
              </>
            )}
            <div class="columns">
              <Fields title="Headers" values={headers} />
              <Fields title="Properties" values={properties} showsTypes />
            </div>
            {actions}
          </>
        )}
      </details>
    </article>
  );
}

export function toContent({
  text,
  base64,
  properties,
  timestamp,
  largeBody,
  ...headers
}: AdminMessage): MessageContent {
  return {
    sentAt: timestamp,
    body: text ?? `(binary, in Base64) ${base64}`,
    original: text === undefined ? { base64: base64 ?? "" } : { text },
    headers,
    properties,
    largeBody,
  };
}

/** With `showsTypes`, a string has quotes, because a selector tells `5` from `"5"`. */
export function Fields({
  title,
  values,
  showsTypes,
}: {
  title: string;
  values: object;
  showsTypes?: boolean;
}): VNode | null {
  const entries = Object.entries(values);
  const quote = showsTypes ? '"' : "";
  if (entries.length === 0) return null;
  return (
    <div>
      <h3>{title}</h3>
      <dl class="fields">
        {entries.map(([name, value]) => (
          <Fragment key={name}>
            <dt>{revealControls(name)}</dt>
            <dd>
              <code>
                {revealControls(
                  typeof value === "string" ? quote + value + quote : JSON.stringify(value),
                )}
              </code>
            </dd>
          </Fragment>
        ))}
      </dl>
    </div>
  );
}

/** Describes a body that is in S3, and downloads it on request. */
function LargeBodyDetails({ address, bytes, error }: LargeBody): VNode {
  const task = useTask<void>();
  async function save(signal: AbortSignal): Promise<void> {
    const { base64 } = await call("readLargeBody", { address }, signal);
    download(toBytes(base64));
  }
  return (
    <>
      <div class="row">
        <span class="grow wrap">
          The whole body has {formatCount(bytes, "byte")}, at <code>{revealControls(address)}</code>
        </span>
        <button type="button" disabled={task.isLoading} onClick={() => task.run(save)}>
          Save body
        </button>
      </div>
      {error && <Notice tone="warning">{revealControls(error)}</Notice>}
      <Result of={task}>{() => null}</Result>
    </>
  );
}

function download(content: BlobPart): void {
  const link = document.createElement("a");
  // With this type and name, a browser never shows the body as a page.
  link.href = URL.createObjectURL(new Blob([content], { type: "application/octet-stream" }));
  link.download = "message-body.bin";
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

function toBytes(base64 = ""): Uint8Array<ArrayBuffer> {
  const binary = atob(base64);
  return new Uint8Array(binary.length).map((_, index) => binary.charCodeAt(index));
}

function describeStart({ startText, startBase64 }: LargeBody): string {
  if (startText !== undefined) return `${startText}…`;
  return startBase64 ? `(binary, in Base64) ${startBase64}…` : "(a large body that is unavailable)";
}
