extension Assignment {
    /// The engine's notes on an assignment, from which the next engine resumes. Agents read only ``stableSince``.
    public struct Notes: Record {
        /// The assembly's revision that brought this version of the instance; nil for 1.
        public var introduced: Int?
        /// The token of the assignment that an update replaces by this one.
        public var replaces: Int64?
        /// The run has served on restored data. The restore then counts as successful, and a later failure of the run does
        /// not undo it.
        public var hasServedRestore: Bool?
        /// The run is about to end, so its address is no longer published.
        public var isWithdrawn: Bool?
        /// The assembly's revision that has begun to end the instance, because the instance is not part of that revision.
        public var dismissedBy: Int?
        /// The last ``Assignment/boundVersion`` that needed a restart.
        public var restartingVersion: Int?
        /// The result of a job that had completed before an update ran it again.
        public var completion: Endpoints.Instance?
        /// The job counts as completed whatever its agent reports, because a rollback does not run it again.
        public var isExcused: Bool?
        /// The instance completed in the revision before, so it counts as a job without `kind: job`.
        public var isPresumedJob: Bool?
        /// The ``Report/since`` of the healthy time that has lasted for `stable-for`, by the node's reports. The agent
        /// answers with ``Report/isStable``.
        public var stableSince: Timestamp?
        /// The instance serves while the component's only other one is replaced. See ``ComponentSpecification/standIn``.
        public var standsIn: Bool?
        /// The instance has left its volumes behind, because they are copies.
        public var startsEmpty: Bool?
        /// An event has named it as the primary, and none has named another since.
        public var isNamedPrimary: Bool?
        /// The store's revision of the report in which an engine first saw its present claim to be the primary.
        public var claimRevision: Int64?

        public init() {}
    }
}
