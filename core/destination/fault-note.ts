/**
 * A function that cannot use the state table cannot record that fault there. It leaves a note in
 * this tag of the broker's control queue instead, which `status` reads.
 */
export const faultNoteTag = "spanmq:fault";
