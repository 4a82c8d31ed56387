import LaunchModel

/// The declarations of a run's image that count for it. Only its preparation finds them out.
package struct ImageTraits: Record {
    /// Its `HEALTHCHECK`.
    package var check: HealthCheck?
    /// The run has passed that check at least once; nil for false.
    var hasPassed: Bool?
    /// The paths of its `VOLUME`s at which the component mounts nothing.
    package var dataPaths: [String] = []

    package init() {}
}
