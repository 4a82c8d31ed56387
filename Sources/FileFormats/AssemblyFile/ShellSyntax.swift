import TextParsing

/// Finds the signs in a command's word that a shell would have acted on.
///
/// Some signs are both: a shell ends a command at the `;` of `a;b`, but `--set=a;b` and a URL with `&` are meant as
/// arguments. Patterns such as `*.log` stay as they are, too: many programs match them, and so does a shell that finds no file.
enum ShellSyntax {
    /// Returns why the word cannot be an argument as it is written; nil if it can.
    static func complaint(about word: CommandText.Word) -> String? {
        let text = word.characters
        for (index, character) in text.enumerated() where !character.isQuoted {
            let before = index > 0 ? text[index - 1] : nil
            let after = index + 1 < text.count ? text[index + 1] : nil
            if let complaint =
                operatorComplaint(word, at: index, before, after)
                ?? expansionComplaint(word, at: index, after)
                ?? typographyComplaint(character.scalar, before, after)
            {
                return complaint
            }
        }
        return assignmentComplaint(word)
    }

    /// Quotes the whole word, so that the person finds the sign in a long command.
    private static func needsShell(_ sign: String, in word: CommandText.Word? = nil) -> String {
        let whole = word.map { String(String.UnicodeScalarView($0.characters.map(\.scalar))) } ?? sign
        let subject = whole == sign ? sign : "in \"\(whole)\", \(sign)"
        return "\(subject) needs a shell, and there is none; write `[sh, -c, \"…\"]`, or quote it if it is an argument"
    }

    // MARK: Operators

    private typealias Character = CommandText.Word.Character

    private static func operatorComplaint(
        _ word: CommandText.Word, at index: Int, _ before: Character?, _ after: Character?
    ) -> String? {
        let scalar = word.characters[index].scalar
        switch scalar {
        case ">", "<": return needsShell("\(scalar)", in: word)
        case "|", "&", ";":
            // The sign may be part of a value, as in `--set=a;b`. At the start or end of a word, doubled, or before `>`, it
            // is always shell syntax.
            let isWithin = before != nil && after.map { $0.isQuoted || $0.scalar != scalar && $0.scalar != ">" } == true
            if isWithin, hasValue(word.characters[..<index], isFirst: word.isFirst) { return nil }
            return needsShell(after?.scalar == scalar ? "\(scalar)\(scalar)" : "\(scalar)", in: word)
        case "(", ")": return word.characters.count == 1 ? needsShell("\(scalar)") : nil
        default: return nil
        }
    }

    /// Whether a word begins as a URL (`http://…`), an option with a value (`--set=…`) or another value with its name
    /// (`Server=…`). The rest of such a word belongs to the value.
    private static func hasValue(_ beginning: ArraySlice<Character>, isFirst: Bool) -> Bool {
        let text = String(String.UnicodeScalarView(beginning.map(\.scalar)))
        return text.contains("://") || (!isFirst && text.dropFirst().contains("="))
    }

    /// `PORT=80 server` starts the server in a shell.
    private static func assignmentComplaint(_ word: CommandText.Word) -> String? {
        guard word.isFirst, let equals = word.characters.firstIndex(where: { $0.scalar == "=" }), equals > 0 else {
            return nil
        }
        let name = word.characters[..<equals]
        guard name.allSatisfy({ !$0.isQuoted && isNamePart($0.scalar) }), !isDigit(name[0].scalar) else { return nil }
        let text = String(String.UnicodeScalarView(name.map(\.scalar)))
        return "\(text)= before a command sets a variable in a shell, and there is none; write \(text) under env"
    }

    // MARK: Expansions

    private static func expansionComplaint(
        _ word: CommandText.Word, at index: Int, _ after: Character?
    ) -> String? {
        let startsWord = index == 0
        switch word.characters[index].scalar {
        case "`": return needsShell("`", in: word)
        case "$":
            // ${…} is an input, and $${ stands for the characters ${.
            guard let after, !after.isQuoted, isNamePart(after.scalar) || "(@*?!#".unicodeScalars.contains(after.scalar)
            else {
                return nil
            }
            let name = word.characters[(index + 1)...].prefix { !$0.isQuoted && isNamePart($0.scalar) }.map(\.scalar)
            let sign = "$" + String(String.UnicodeScalarView(name.isEmpty ? [after.scalar] : name))
            return needsShell(sign, in: word) + ", or use an input: ${name}"
        case "~":
            guard startsWord, after == nil || after?.scalar == "/" else { return nil }
            return
                "~ stands for a home directory only in a shell, and there is none; write the whole path, or quote it if it is "
                + "an argument"
        case "#":
            guard startsWord, after == nil || after?.scalar == "!" else { return nil }
            return needsShell(after == nil ? "the comment after #" : "a script that begins with #!")
        default: return nil
        }
    }

    private static func isDigit(_ scalar: Unicode.Scalar) -> Bool { ("0"..."9").contains(scalar) }

    private static func isNamePart(_ scalar: Unicode.Scalar) -> Bool {
        isDigit(scalar) || ("a"..."z").contains(scalar) || ("A"..."Z").contains(scalar) || scalar == "_"
    }

    // MARK: Typography

    private static func typographyComplaint(
        _ scalar: Unicode.Scalar, _ before: Character?, _ after: Character?
    ) -> String? {
        if let name = LookAlike.space(scalar) {
            return "\(name) does not separate words; write an ordinary one, or quote it if it belongs to an argument"
        }
        if let name = LookAlike.quote(scalar) {
            // The apostrophe of a word: it’s.
            func isLetter(_ character: Character?) -> Bool { character?.scalar.properties.isAlphabetic == true }
            if LookAlike.isSingleQuote(scalar), isLetter(before), isLetter(after) { return nil }
            return "\(name) does not quote; write \" or ' instead, or quote it if it is an argument"
        }
        if let name = LookAlike.dash(scalar), before == nil, let after,
            LookAlike.dash(after.scalar) != nil || after.scalar == "-"
                || after.scalar.properties.isAlphabetic
        {
            return "\(name) begins no option; write - or -- instead, or quote it if it is an argument"
        }
        return nil
    }
}
