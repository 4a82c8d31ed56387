// # AgentClient: the calls that go straight to an agent, and not through the store
//
// They carry data that is too large or too short-lived for the store: packed files (`BundleTransfer`), the content of volumes
// (`VolumeTransfer`), samples (`FeedbackClient`) and the commands of `megam exec` (`CommandModel`). Agents and their callers
// share these messages.
