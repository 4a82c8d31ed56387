import ComposeFile
import LaunchModel
import SecretRedaction

/// A way to read a compose project without `COMPOSE_FILE`, or with `${PWD}` as a plain variable, as release 0.5 does.
///
/// It takes the place of the present reading in two cases, and each has a warning:
///
/// - megam refuses the listed files, and the assembly does not run by a list.
/// - The present reading would change a running assembly's volumes or ports (``ReinterpretationHold``).
///
/// Only the cluster knows the running revision, so it chooses. A sender adds a former reading to its ``Excerpt`` only
/// after the present one was not accepted, because that sends more files, such as those of a developer's override.
enum FormerReading: CaseIterable, Sendable {
    // They are tried in this order, so that the chosen one differs as little as possible from the present reading.
    case withoutWorkingFolder, withoutList, withoutBoth

    var skipsList: Bool { self != .withoutWorkingFolder }
}

// MARK: Senders

extension SourceFile {
    /// The file once for each former reading that it has. The excerpt of each takes that reading along.
    package var offers: [SourceFile] {
        guard isCompose else { return [] }
        return FormerReading.allCases.filter { opened(as: $0) != nil }.map { way in
            var source = self
            source.offer = way
            return source
        }
    }

    /// The same offer for a gateway of release 0.5, whose excerpt has only the former reading.
    package var withoutPresentReading: SourceFile {
        var source = self
        source.omitsPresentReading = true
        return source
    }

    /// Reads the file for a deployment, and adds a former reading if the assembly needs one.
    ///
    /// - Parameter earlier: the running revision; nil if the assembly is not launched.
    func excerptToDeploy(name: String?, inputs: [String: String], after earlier: EarlierRevision?) throws
        -> Excerpt.Reading
    {
        func tryOut(_ reading: Excerpt.Reading) throws {
            var source = try SourceFile(reading.excerpt)
            source.settingOrder.deployment = earlier.map { SettingOrder.Deploying(lastFromFile: $0.specification) }
            _ = try source.load(name: reading.name, inputs: inputs, resetting: [], after: earlier)
        }
        let own = Result { try excerptToDeploy(name: name, inputs: inputs) }
        do {
            let reading: Excerpt.Reading = try own.get()
            if fileRule == .listed || reading.excerpt.compose?.workingFolder != nil { try tryOut(reading) }
        } catch let error as SourceError {
            for source in offers {
                guard let both = try? source.excerptToDeploy(name: name, inputs: inputs) else { continue }
                if earlier == nil {
                    // The former files may need the settings that wait for the launch, which are not known here.
                    if source.offer == .withoutList, mayLaunchWithoutList(after: error.errors) { return both }
                } else if (try? tryOut(both)) != nil {
                    return both
                }
            }
        }
        return try own.get()
    }
}

// MARK: The choice

extension SourceFile {
    /// Reads the file, or a former reading if the present one is refused or must wait for a person.
    ///
    /// - Parameter read: reads exactly the file that it gets.
    func loadOrWait(
        name: String?, after earlier: EarlierRevision?, _ read: (SourceFile, _ name: String?) throws -> LoadedAssembly
    ) throws -> LoadedAssembly {
        /// Returns a former reading unless it fails, or needs a person too.
        func former(_ way: FormerReading) -> LoadedAssembly? {
            guard let source = opened(as: way), earlier.map(source.mayFollow) ?? true,
                let loaded = try? read(source, name ?? earlier?.specification.name ?? outline().name)
            else { return nil }
            if way.skipsList, let earlier, loaded.bringsOtherFiles(than: earlier) { return nil }
            return source.hold(on: loaded, after: earlier) == nil ? loaded : nil
        }
        var alone = self
        alone.openFormer = nil
        let present: LoadedAssembly
        do { present = try read(alone, name) } catch let error as SourceError {
            guard earlier != nil || mayLaunchWithoutList(after: error.errors),
                var loaded = former(.withoutList) ?? former(.withoutBoth)
            else { throw error }
            let text: String = Self.warning(aboutList: error.errors, readAs: loaded.file?.composeFiles ?? [])
            loaded.warnings.insert(Self.hiding(text, of: [loaded.specification, earlier?.specification]), at: 0)
            return loaded
        }
        guard let earlier, let hold = hold(on: present, after: earlier) else { return present }
        let revisions: [AssemblySpecification] = [present.specification, earlier.specification]
        for way in FormerReading.allCases {
            guard var loaded = former(way), !loaded.movesNodePath(of: earlier, unlike: present) else { continue }
            // If both readings make the same changes, a person has written those into the files.
            guard let text = loaded.warning(ofWaiting: present, skipsList: way.skipsList) else { return present }
            loaded.warnings.insert(Self.hiding(text, of: revisions + [loaded.specification]), at: 0)
            return loaded
        }
        throw SourceError(file: shownName, Self.hiding("\(shownName): \(hold.refusal(of: present))", of: revisions))
    }

    /// Checks the files that a launch reads if the listed ones are refused; nil if it reads no others.
    func checkWithoutList(after own: CheckResult, name: String?, inputs: [String: String]) -> CheckResult? {
        guard !own.valid, let former = opened(as: .withoutList), mayLaunchWithoutList(after: own.errors) else {
            return nil
        }
        var result: CheckResult = former.checkOwnFiles(name: name, inputs: inputs)
        guard result.valid else { return nil }
        let text: String =
            Self.warning(aboutList: own.errors, readAs: former.fileNames)
            + "; an assembly that already runs by the list is refused instead"
        result.warnings =
            [Remark(file: shownName, element: "", text: text, message: text)] + Array(own.errors.dropFirst())
            + result.warnings
        return result
    }

    /// Returns nil if the project has no such reading, or if it is the same as an earlier one of ``FormerReading``.
    func opened(as way: FormerReading) -> SourceFile? {
        var other: SourceFile? = try? openFormer?()
        other?.settingOrder = settingOrder
        other?.storedBundle = storedBundle
        other?.splitsContexts = splitsContexts
        var source = self
        if way.skipsList {
            guard fileRule == .listed, let other, other.fileRule != .listed, case .assembly = other.form else {
                return nil
            }
            source = other
            source.skipsList = true
        } else if let other, other.received != nil, other.fileRule == fileRule {
            return other
        }
        source.openFormer = nil
        source.offer = nil
        if way == .withoutList { return source }
        guard source.usesWorkingFolder else { return nil }
        source.workingFolder = nil
        return source
    }

    private var fileNames: [String] { [Self.split(dockerfilePath ?? shownName).name] + overlays }

    private var usesWorkingFolder: Bool {
        guard isCompose else { return false }
        let recorder = ExcerptRecorder()
        var source = self
        source.recorder = recorder
        _ = try? source.composeFile(name: nil, inputs: [:])
        return excerpt(recordedBy: recorder).compose?.workingFolder != nil
    }

    /// Whether this former reading may be the next revision. An assembly never goes back to one.
    private func mayFollow(_ earlier: EarlierRevision) -> Bool {
        guard let file = earlier.file else { return true }
        if workingFolder == nil, file.compose?.workingFolder != nil { return false }
        guard skipsList else { return true }
        // The files that a person has named are neither the listed nor the usual ones, so nothing here can replace them.
        let usual: [String] = [Self.split(shownName).name] + ComposeFile.usualNames + ComposeChoice.overrideNames
        return !file.hasListedFiles && file.composeFiles.allSatisfy(usual.contains)
    }

    /// Whether a launch may ignore `COMPOSE_FILE` after these errors in the listed files. It may not if they only lack
    /// values, which a person should give, as with Compose. Nor may it if they cannot be parsed, because they may name a
    /// running assembly.
    private func mayLaunchWithoutList(after errors: [Remark]) -> Bool {
        fileRule == .listed && errors.contains { $0.missing == nil }
            && (try? composeFile(name: nil, inputs: [:])) != nil
    }

    private static func warning(aboutList errors: [Remark], readAs files: [String]) -> String {
        let count: String = errors.count > 1 ? "\(errors.count) errors, of which this is the first" : "an error"
        return "COMPOSE_FILE has no effect, and megam reads \(files.joined(separator: " and ")), "
            + "because the listed files have \(count): \(errors.first?.message ?? "")"
    }

    private static func hiding(_ text: String, of revisions: [AssemblySpecification?]) -> String {
        SecretFilter(SecretInputs.values(of: revisions.compactMap(\.self))).hide(text)
    }

    /// Previews hold no data that a person must guard.
    private func hold(on loaded: LoadedAssembly, after earlier: EarlierRevision?) -> ReinterpretationHold? {
        guard let earlier, !settingOrder.isOfPreview else { return nil }
        return loaded.holdOnFiles(after: earlier, rule: fileRule) ?? loaded.holdOnPaths(after: earlier)
    }
}
