import { durables } from "./durables.ts";
import { runScenes } from "./run-scenes.ts";

runScenes("remote durable subscriptions", durables);
