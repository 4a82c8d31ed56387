extension String {
    /// The words of a name such as `scale_in` or `AntiHostAffinity`, in lower case.
    var words: [String] {
        var (spaced, wasLowercase) = ("", false)
        for character in self {
            if wasLowercase, character.isUppercase { spaced += " " }
            spaced += character.lowercased()
            wasLowercase = character.isLowercase
        }
        return spaced.split { !$0.isLetter }.map(String.init)
    }
}
