import AssemblySources
import Testing

@testable import Deployments

@Suite struct SourceErrorReasonTests {
    private func sourceError(count: Int) -> SourceError {
        let remarks: [Remark] = (1...count).flatMap { SourceError(file: "megam.yaml", "error \($0)").errors }
        return SourceError(remarks)
    }

    @Test func aSingleErrorIsTheReasonAndIsNotRepeatedInTheLog() {
        let single = sourceError(count: 1)
        #expect(single.reasonOfDeployment == Deployment.Reason(.invalidSource, "error 1"))
        #expect(single.linesOfDeployment.isEmpty)
    }

    @Test func theReasonCountsTheOtherErrorsAndTheLogListsAll() {
        let several = sourceError(count: 3)
        #expect(several.reasonOfDeployment.text == "error 1 (and 2 more, see the log)")
        #expect(several.linesOfDeployment == ["error 1", "error 2", "error 3"])
    }

    @Test func theLogHasAtMostAHundredErrors() {
        let many = sourceError(count: 101)
        #expect(many.reasonOfDeployment.text == "error 1 (and 100 more, see the log)")
        #expect(many.linesOfDeployment.count == 100)
    }
}
