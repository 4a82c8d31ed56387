// # NodeKit: the ground that the agent shares with its runtimes and parts
//
// The agent is extended in two ways, each from a module that imports this one and not the agent:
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
// store from a `NodeContext`. `ServiceList.swift` in the module Agent lists them.
