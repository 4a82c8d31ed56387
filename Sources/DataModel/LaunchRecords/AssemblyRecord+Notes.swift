extension AssemblyRecord {
    /// The engine's notes on an assembly, from which the next engine resumes.
    public struct Notes: Record {
        /// Counts the events about health in a span of time.
        public struct Unrest: Record {
            public var since: Timestamp
            public var told = 0
            public var untold = 0

            public init(since: Timestamp) { self.since = since }
        }

        /// A digest of each component's published ``Endpoints``.
        public var published: [String: String]?
        /// A digest of the published ``NameRecord``.
        public var publishedNames: String?
        /// The times of the last exit, failure and failed health check that have an event already, so that none gets a
        /// second one. The keys are `INSTANCE@TOKEN KIND`.
        public var told: [String: Timestamp]?
        public var unrest: Unrest?
        /// The latest completed jobs that revisions have removed.
        public var removedJobs: [InstanceID]?
        /// The nodes that have got the order to delete the assembly's volumes.
        public var volumeOrders: [String]?
        /// The time of the last repair of routes' passwords that is in the events.
        public var toldPasswordRepair: Timestamp?

        public init() {}
    }
}
