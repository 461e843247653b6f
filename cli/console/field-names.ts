/** The admin API advises on the command's flags. These are the console's controls for them. */
const replacements: readonly (readonly [RegExp, string])[] = [
  [/\b(with|use) --to (\S*[^\s.])/g, '$1 $2 in the field "Send to"'],
  [/\b(with|without) --to\b/g, '$1 the field "Send to"'],
  [/\bwith --property\b/g, 'in the field "Message properties"'],
  [/Ask without --peek, or name that broker with --from/g, "Press Explain, or choose that broker"],
  [/\bpass --force\b/g, 'run "spanmq dlq" with --force'],
  [/ Until then, add --offline\./g, ""],
];

/** Rewrites advice for the console. It leaves complete commands as they are. */
export function nameFields(advice: string): string {
  return replacements.reduce((text, [flag, field]) => text.replace(flag, field), advice);
}
