// # RunModel: the values that the agent and its runtimes share
//
// `BootTime` is the clock of deadlines, and `RunOutcome` says how a run ended. They have their own module so that the
// agent's decisions (AgentCore) import no runtime, and the small guard program imports nothing of the agent.
