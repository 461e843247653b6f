import { queueHops, topicHops } from "./hops.ts";
import { runScenes } from "./run-scenes.ts";

runScenes("forwarding over several hops", [...queueHops, ...topicHops]);
