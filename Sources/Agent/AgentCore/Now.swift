import LaunchModel
import RunModel

/// A moment on two clocks: the boot clock measures intervals, and the wall clock is for people.
package struct Now: Sendable {
    package var boot: BootTime
    var wall: Timestamp

    package init(boot: BootTime, wall: Timestamp) {
        self.boot = boot
        self.wall = wall
    }
}
