import BackupBucket
import Testing

@Suite struct BucketRefusalTests {
    private func refusal(_ status: Int, _ code: String, _ message: String = "") -> OffsiteError {
        let body = code.isEmpty ? "<html>" : "<Error><Code>\(code)</Code><Message>\(message)</Message></Error>"
        return BucketRefusal(status: status, body: Array(body.utf8), hiding: ["AKIA1", "AKIA1-secret"])
            .error(host: "store", bucket: "backups")
    }

    @Test(arguments: [
        (403, "AccessDenied"), (403, "RequestTimeTooSkewed"), (404, "NoSuchBucket"), (301, "PermanentRedirect"),
        (400, "XMinioAdminBucketQuotaExceeded"), (507, "XMinioStorageFull"), (501, "NotImplemented"), (401, ""),
    ])
    func aLastingRefusalIsNotRepeated(status: Int, code: String) { #expect(!refusal(status, code).isPassing) }

    @Test(arguments: [(503, "SlowDown"), (502, ""), (429, ""), (400, "RequestTimeout"), (409, "OperationAborted")])
    func aPassingFaultIsRepeated(status: Int, code: String) { #expect(refusal(status, code).isPassing) }

    @Test func theStoresWordsAreQuotedWithoutTheKeys() {
        let text = refusal(403, "InvalidAccessKeyId", "No key AKIA1\nwith AKIA1-secret").description
        #expect(text.hasPrefix("store refuses with InvalidAccessKeyId (No key *** with ***); check the two keys"))
    }

    @Test func resticsReportOfALastingRefusalIsFound() {
        func find(_ text: String) -> String? { BucketRefusal.find(inErrorsOfRestic: Array(text.utf8)) }
        let retry = "Save(<lock/1f>) returned error, retrying after 552.3ms: "
        #expect(find("a warning\n\(retry)Bucket quota exceeded\n") == "Save(<lock/1f>): Bucket quota exceeded")
        #expect(find("\(retry)Please reduce your request rate.\n") == nil)
        #expect(find("\(retry)Put \"https://store/quota/locks/1f\": EOF\n") == nil)
        #expect(find("error: open data/quota: permission denied\n") == nil)
    }

    @Test(arguments: [true, false]) func onlyALastingFaultEndsARun(isLasting: Bool) async {
        let faults = RepositoryFaults()
        let (isCancelled, fault) = await faults.watch { () async -> Bool in
            faults.report("first", isLasting: isLasting)
            faults.report("second", isLasting: false)
            return Task.isCancelled
        }
        #expect(isCancelled == isLasting)
        #expect(fault?.reason == (isLasting ? "first" : "second"))
        let (_, next) = await faults.watch { 0 }
        #expect(next == nil)
    }
}
