interface MiddlewareStack {
  add(
    middleware: (
      next: never,
    ) => (args: { readonly input: object }) => Promise<{ output: never; response: object }>,
    options: object,
  ): void;
}

/** Stubs an SDK client so that it sends nothing. `respond` returns each output, or throws. */
export function stubClient<C extends { readonly middlewareStack: unknown }>(
  client: C,
  respond: (input: never) => unknown,
): C {
  const stack = client.middlewareStack as MiddlewareStack;
  stack.add(
    () =>
      async ({ input }) => ({ output: (await respond(input as never)) as never, response: {} }),
    {
      step: "initialize",
      priority: "low",
      name: "stub",
      override: true,
    },
  );
  return client;
}
