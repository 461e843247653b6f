/** The admin API advises on the commands' flags. These are the console's controls for them. */
const controls: Readonly<Record<string, string>> = {
  "--from": 'the field "At broker"',
  "--peek": 'the button "Explain a waiting message"',
  "--property": 'the field "Message properties"',
  "--to": 'the field "Send to"',
};

/** A flag in a sentence, and any destination or ARN after it. A complete command never matches. */
const advisedFlag = /\b(with|without|use) (--[a-z-]+)(?: (\S+:\S*[^\s.]))?/g;

/** Replaces each flag that the advice names with its control. */
export function nameFields(advice: string): string {
  return advice.replace(advisedFlag, (text, verb: string, flag: string, value?: string) => {
    const control = controls[flag];
    if (!control) return text;
    return value ? `${verb} ${value} in ${control}` : `${verb} ${control}`;
  });
}
