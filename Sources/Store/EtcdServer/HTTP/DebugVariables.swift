import Replica

extension MemberStatus {
    /// Returns the page `/debug/vars`, with etcd's names. Its `cmdline` has no arguments, because they may hold a join URL.
    func debugVariables(memberID: String) -> String {
        let state = leadership.isLeader ? "StateLeader" : "StateFollower"
        let raft =
            #""id":"\#(memberID)","term":\#(leadership.term.rawValue),"commit":\#(committed.rawValue),"#
            + #""lead":"\#(leadership.leader.hexText)","raftState":"\#(state)","applied":\#(applied.rawValue)"#
        let files = ProcessFacts.openFilesLimit.map { "\($0)" } ?? "0"
        return #"{"cmdline":["gulpd"],"file_descriptor_limit":\#(files),"raft.status":{\#(raft)}}"# + "\n"
    }
}
