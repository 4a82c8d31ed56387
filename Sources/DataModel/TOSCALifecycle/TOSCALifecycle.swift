// # TOSCALifecycle: decides which script of a TOSCA host runs next
//
// Each host of a template is one component. Its process is a runner, which performs the operations of all node
// templates on that host. This module holds the runner's decisions and does no I/O. "Node" means a node template here.
//
// ```
//  HostPlan (in the files) ──►┌─────────────┐──► run a script, end processes, wait, exit
//  Journal (on the disk) ◄───►│ HostMachine │
//  the peers' HostRecords ───►└─────────────┘──► its own HostRecord (in the store)
// ```
//
// A step is in the journal before its script starts. So no step but `start` runs twice by itself, whatever is killed.
// docs/contributing/decisions/assembly-files.md has the reasons.
//
// Nobody leads a workflow. Each runner derives a ``WorkflowSurvey`` from the ``WorkflowOrder`` and the progress of all
// hosts, and performs the tasks that are due on its own (docs/contributing/decisions/assembly-files.md).
