CREATE TABLE inbox (
  scope text,
  message_id text,
  committed_at timestamptz NOT NULL DEFAULT now(),
  outbox json, -- NULL once the outputs are sent
  PRIMARY KEY (scope, message_id)
);
CREATE INDEX ON inbox (scope, committed_at);
CREATE INDEX ON inbox (scope) WHERE outbox IS NOT NULL;
