import LaunchModel

/// The declarations that a run inherits from its image. They are known only after the run's preparation.
package struct ImageTraits: Record {
    /// Its `HEALTHCHECK`.
    package var check: HealthCheck?
    /// The run has passed that check at least once; nil for false.
    var hasPassed: Bool?
    /// The paths of its `VOLUME`s at which the component mounts nothing.
    package var dataPaths: [String] = []

    package init() {}
}
