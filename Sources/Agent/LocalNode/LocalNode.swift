// # LocalNode: the node's directories, volumes, packet filter and processes, which the agent's runtimes and services share
//
// The module also defines the two protocols by which the agent is extended:
//
// - A `Runtime` holds the runs of one kind of component. `ProcessRuntime` is here, because others may build on it.
// - An `AgentService` adds to each run's surroundings, serves calls on the agent's port, or works in the background.
//
// ```
//   secrets, volumes, ports ─► AgentService.prepare ─► Runtime.prepare ┆ AgentService.amend ─► Runtime.create
//   └────────── may take minutes, and can be cancelled ───────────┘ ┆ └── quick; the deadline runs ──┘
// ```
//
// A `PreparedRun` passes along this line. Both kinds of extension get the configuration, the `DataDirectory` and the
// store from a `NodeContext`. `ServiceList` and `HostServices` in the module Agent list them.
