/// Surveys runs in turn, within a budget of files for each tick.
struct SurveyRound {
    private let filesPerTick: Int
    private var turn = 0
    /// Negative after a large tree has overdrawn the budget.
    private var filesLeft = 0

    init(filesPerTick: Int) { self.filesPerTick = filesPerTick }

    /// - Parameter isDue: tells by a meter's index whether to survey it.
    mutating func advance(through meters: [RunMeter], _ files: ProcFiles, at now: Int64, isDue: (Int) -> Bool) {
        let limit = files.filesRead + min(0, filesLeft) + filesPerTick
        for _ in meters.indices {
            guard files.filesRead < limit else { break }
            turn = (turn + 1) % meters.count
            if isDue(turn) { meters[turn].tree.survey(files, at: now) }
        }
        filesLeft = limit - files.filesRead
    }
}
