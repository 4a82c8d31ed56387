/// # Containers: components as containers of Docker or podman
///
/// A container's run is a guard's run like any other. The guard's child is an attendant (``ContainerSupervisor``), which
/// creates and starts the container, copies its output and notes its end. So logs, adoption and deadlines work as they do
/// for a process, and go on while gulpd is dead.
///
/// ```
///  ContainerRuntime ── ContainerPlan ──► gulp-guard ──► attendant ──► engine ──► container
///     │      ▲                                              │           ▲
///     │      └────────────── ContainerNote ◄────────────────┘           │
///     └── ImagePull, CommandChecks, LeftoverContainers ─────────────────┘
/// ```
///
/// In a secure cluster, pulls and builds without the permission `metadata` go through an ``IsolatedEngine``.
///
/// **Promises.**
/// - Each run has a new container, which is started at most once.
/// - A killed attendant leaves its container behind. The run's end is then reported only when the container's first
///   process is dead, or when the engine has removed the container.
/// - A container is touched only by the id that its creation returned, or if it has the labels of this agent.
package enum Containers {
    /// The hidden command of gulpd that runs an attendant.
    static let attendantCommand = "attend-container"
}
