extension Report {
    /// The runs of the present revision that ended without being asked to and did not complete.
    ///
    /// Only a crash changes this value, so an idle cluster writes nothing. A reader chooses what is recent.
    public struct Crashes: Record {
        /// A run's unexpected end. It has neither an exit code nor a signal if the run never started or was lost.
        public struct Crash: Record {
            public var time: Timestamp
            public var code: Int32?
            public var signal: Int32?
            /// How long the run was up; nil if it never started.
            public var upMilliseconds: Int64?

            public init(time: Timestamp, code: Int32? = nil, signal: Int32? = nil, upMilliseconds: Int64? = nil) {
                self.time = time
                self.code = code
                self.signal = signal
                self.upMilliseconds = upMilliseconds
            }
        }

        /// The most crashes that ``latest`` holds.
        public static let mostKept = 10

        /// The number of all crashes.
        public private(set) var count = 0
        /// The latest crashes, oldest first.
        public private(set) var latest: [Crash] = []

        public init() {}

        /// Counts a crash, and forgets the oldest one beyond ``mostKept``.
        public mutating func append(_ crash: Crash) {
            if count < .max { count += 1 }
            latest = (latest + [crash]).suffix(Self.mostKept)
        }

        /// Returns the kept crashes at or after a time, oldest first.
        public func since(_ time: Timestamp) -> [Crash] { latest.filter { $0.time >= time } }
    }
}
