import AssemblyFile
import LaunchModel

/// Translates secrets and configs.
extension Translator {
    /// Mounts a secret or a config, and returns the paths that must travel. A secret never travels as a file, because
    /// files are not sealed.
    func grant(_ item: Element, in section: String, to service: Service) throws -> [String] {
        let use = item.isMap ? try keys(of: item, .grant) : ["source": item]
        guard let name = try use["source"].map(string) else { throw item.error("needs a `source`") }
        let isSecret = section == "secrets"
        let target = try target(ofGrant: item, in: section)
        let declared = try declaration(of: name, in: section, usedAt: item)
        let keys = try keys(of: declared, isSecret ? .secret : .config)
        let variable = "FILE_OF" + Names.variable(target)
        for field in ["mode", "uid", "gid"] where around.isThirdReading {
            guard let element = use[field] else { continue }
            if keys["file"] != nil {
                warn(element, "has no effect on a `file`, as in Compose; the container's user can read it")
            } else if let value = Self.ownRight(field, written: try? string(element)) {
                set("mounts", target, field, to: .text(value), of: service, from: element)
            } else {
                warn(element, "has no effect; write \(field == "mode" ? "a mode such as 0440" : "a number")")
            }
        }
        if try truth(keys["external"]) == true {
            set("secrets", variable, "secret", to: .init(try keys["name"].map(string) ?? name), of: service, from: item)
        } else if let file = keys["file"], !isSecret {
            guard let source = FileRequest.cleaned(path(try pathText(file), at: file.place)),
                around.isFolder(source) != nil
            else {
                throw file.error("there is no such file below the project's folder; create it")
            }
            set("mounts", target, "file", to: .init(FileRequest.place(of: source)), of: service, from: file)
            return [source]
        } else {
            let value = try content(keys, of: declared, named: name)
            for input in value.inputs where isSecret { variables.inputs[input]?.isSecret = true }
            set("env", variable, to: .init(value), of: service, from: item)
        }
        set("mounts", target, "variable", to: .text(variable), of: service, from: item)
        return []
    }

    /// Returns the path in the container of a service's secret or config.
    func target(ofGrant item: Element, in section: String) throws -> String {
        let written: String = try string(item["target"] ?? item["source"] ?? item)
        let folder: String = section == "secrets" ? "/run/secrets/" : "/"
        return try path(inContainer: written.hasPrefix("/") ? written : folder + written, at: item)
    }

    /// Returns our own form of a `mode`, `uid` or `gid`; nil if it is none.
    private static func ownRight(_ field: String, written: String?) -> String? {
        guard let written else { return nil }
        guard field == "mode" else { return Int32(written).flatMap { $0 >= 0 ? "\($0)" : nil } }
        // YAML reads a number without a leading 0 as decimal. One that is too large for a mode, such as 755, means octal.
        let digits = written.replacing("0o", with: "0")
        let isOctal = digits.hasPrefix("0") || (Int(digits) ?? 0) > 0o777
        guard let mode = (isOctal ? UInt16(digits, radix: 8) : nil) ?? UInt16(digits) else { return nil }
        return "0" + String(mode & 0o777, radix: 8)
    }

    func content(_ keys: Keys, of declared: Element, named name: String) throws -> Text {
        if let name = keys["name"] { warn(name, "has no effect; only an `external` secret is found by its name") }
        if let content = keys["content"] { return try text(content) }
        if let variable = keys["environment"] { return try variables.require(string(variable), at: variable.place) }
        guard let file = keys["file"] else { throw declared.error("needs a `file`, or a variable as `environment`") }
        let path = path(try pathText(file), at: file.place)
        let input = Variables.inputName("secret-\(name)")
        outside.madeInputs.insert(input)
        guard let bytes = try read(path, at: file.place) else {
            let kept = around.kept.secretFiles[path]
            guard kept != nil || variables.chosen(input) != nil || around.lacksValues else {
                throw file.error("there is no file \(path); create it")
            }
            outside.inUse.secretFiles[path] = kept
            outside.toKeep.secretFiles[path] = kept
            return variables.secret(input, value: kept ?? "")
        }
        guard bytes.count <= 64 << 10, !bytes.contains(0), let text = String(validating: bytes, as: UTF8.self) else {
            throw file.error("a secret is UTF-8 text of at most 64 KiB; encode it as base64")
        }
        outside.toKeep.secretFiles[path] = text
        return variables.secret(input, value: text)
    }
}
