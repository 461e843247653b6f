import type { VNode } from "preact";
import { useState } from "preact/hooks";
import { formatFailureCause } from "../../../../admin/dead-letters/cause.ts";
import type { DeadLetter } from "../../../../admin/types/messages.ts";
import { Badge, DestinationLink } from "../shared/elements.tsx";
import { Field, Form } from "../shared/form.tsx";
import { formatCount, formatDateTime, revealControls } from "../shared/format.ts";
import { useSettings } from "../shared/hooks.ts";
import { DeleteButton, RedriveButton } from "./letter-actions.tsx";
import {
  filterLetters,
  groupLetters,
  type LetterFilter,
  type LetterGroup,
} from "./letter-groups.ts";
import { Message, toContent } from "./message.tsx";

interface Source {
  readonly broker: string;
  readonly queue: string;
  /** Called after a change to the queue. */
  readonly onEnd: () => void;
}

interface Selection {
  readonly has: (letter: DeadLetter) => boolean;
  readonly set: (letters: readonly DeadLetter[], isTicked: boolean) => void;
}

interface LettersProps {
  readonly source: Source;
  readonly letters: readonly DeadLetter[];
  readonly filter: LetterFilter;
  readonly onFilter: (filter: LetterFilter) => void;
}

/** Shows the dead letters that were read, in groups. An action never affects one that a filter hides. */
export function Letters({ source, letters, filter, onFilter }: LettersProps): VNode {
  const [tickedIds, setTickedIds] = useState<ReadonlySet<string>>(new Set());
  const selection: Selection = {
    has: (letter) => tickedIds.has(letter.sqsId),
    set(changed, isTicked) {
      const next = new Set(tickedIds);
      for (const { sqsId } of changed) next[isTicked ? "add" : "delete"](sqsId);
      setTickedIds(next);
    },
  };
  const shown = filterLetters(letters, filter);
  const ticked = shown.filter(selection.has);
  const groups = groupLetters(shown);
  return (
    <>
      <Form onSubmit={() => {}}>
        <Field
          label="Search"
          type="search"
          placeholder="Part of an error, id or body"
          value={filter.text}
          onInput={(event) => onFilter({ ...filter, text: event.currentTarget.value })}
        />
        <Choice
          label="Destination"
          value={filter.destination}
          values={letters.flatMap(({ originalDestination }) => originalDestination ?? [])}
          onChange={(destination) => onFilter({ ...filter, destination })}
        />
        <Choice
          label="Reason"
          value={filter.reason}
          values={letters.map(({ reason }) => reason)}
          onChange={(reason) => onFilter({ ...filter, reason })}
        />
      </Form>
      <div class="row selection">
        <span class="grow muted">
          {shown.length < letters.length && `${shown.length.toLocaleString()} of `}
          {formatCount(letters.length, "dead letter")} in {formatCount(groups.length, "group")}
          {ticked.length > 0 && <strong class="count"> · {ticked.length} selected</strong>}
        </span>
        {ticked.length > 0 && (
          <RedriveButton
            {...source}
            verb="Redrive selected"
            subject={`(${ticked.length})`}
            letters={ticked}
          />
        )}
        {ticked.length > 0 && <DeleteButton {...source} letters={ticked} />}
      </div>
      {groups.map((group) => (
        <Group key={group.key} group={group} source={source} selection={selection} />
      ))}
    </>
  );
}

function Group({
  group,
  source,
  selection,
}: {
  group: LetterGroup;
  source: Source;
  selection: Selection;
}): VNode {
  const { destination, subscription, reason, error, isUniform, letters } = group;
  const [isOpen, setOpen] = useState(false);
  const times = letters.map(({ sentAt }) => sentAt);
  const range = [Math.min(...times), Math.max(...times)].map(formatDateTime);
  return (
    <div class="group">
      <div class="row">
        <Tick label="Select the group" letters={letters} selection={selection} />
        <span class="count size">{letters.length.toLocaleString()}</span>
        <div class="grow">
          {destination ? (
            <DestinationLink destination={destination} broker={source.broker} />
          ) : (
            "Unknown destination"
          )}
          {subscription && ` for ${revealControls(subscription)}`}{" "}
          <Badge tone="error">{revealControls(reason)}</Badge>
          <code class="line">{revealControls(error)}</code>
          <small class="line">{[...new Set(range)].join(" to ")}</small>
        </div>
        <button type="button" aria-expanded={isOpen} onClick={() => setOpen(!isOpen)}>
          {isOpen ? "Hide" : "Show"} messages
        </button>
        <RedriveButton
          {...source}
          verb="Redrive group"
          subject={`of ${letters.length}`}
          letters={letters}
        />
      </div>
      {isOpen &&
        letters.map((letter) => (
          <div key={letter.sqsId} class="letter">
            <Tick label={`Select ${letter.id}`} letters={[letter]} selection={selection} />
            <Letter letter={letter} showsError={!isUniform} />
          </div>
        ))}
    </div>
  );
}

function Letter({ letter, showsError }: { letter: DeadLetter; showsError: boolean }): VNode {
  const { id, message, sentAt, body, attributes, explanation = "", stack } = letter;
  const { dlqDeliveryFailureStack: _stack, ...properties } = message?.properties ?? {};
  const content = message
    ? toContent({ ...message, properties })
    : { sentAt, body, original: { text: body }, headers: { id }, properties: attributes };
  return (
    <Message
      {...content}
      {...("isShortened" in letter && { original: undefined })}
      largeBody={letter.largeBody}
      error={stack && `${explanation}\n${stack}`}
    >
      {showsError && <small class="wrap">{revealControls(formatFailureCause(explanation))}</small>}
    </Message>
  );
}

function Tick({
  label,
  letters,
  selection,
}: {
  label: string;
  letters: readonly DeadLetter[];
  selection: Selection;
}): VNode | null {
  if (useSettings().readOnly) return null;
  const count = letters.filter(selection.has).length;
  return (
    <input
      type="checkbox"
      aria-label={label}
      checked={count === letters.length}
      indeterminate={count > 0 && count < letters.length}
      onChange={(event) => selection.set(letters, event.currentTarget.checked)}
    />
  );
}

function Choice({
  label,
  value,
  values,
  onChange,
}: {
  label: string;
  value: string;
  values: readonly string[];
  onChange: (value: string) => void;
}): VNode {
  return (
    <label>
      {label}
      <select value={value} onChange={(event) => onChange(event.currentTarget.value)}>
        {[...new Set(["", value, ...values])].sort().map((each) => (
          <option key={each} value={each}>
            {revealControls(each) || "All"}
          </option>
        ))}
      </select>
    </label>
  );
}
