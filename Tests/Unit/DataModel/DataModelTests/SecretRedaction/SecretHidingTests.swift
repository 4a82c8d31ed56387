import LaunchModel
import SecretRedaction
import SeededRandom
import Testing

private func filter(_ inputs: [String: String], declared: [String: Bool]? = nil) -> SecretFilter {
    SecretFilter(SecretInputs.values(among: inputs, declared: declared))
}

@Test(arguments: [
    "password", "DB_PASSWORD", "dbPassword2", "PGPASSWORD", "dbpass", "rootpw", "db-pwd", "requirepass", "masterauth",
    "api-key", "APIKey", "accesskey", "secret_key_base", "django-secret", "auth-token", "tokens", "redis-auth", "pin",
    "erlang-cookie", "admin_creds", "vault-secret-id", "keystore-password", "max-password", "password-salt",
])
func aCommonNameOfAPasswordIsSecret(name: String) {
    #expect(filter([name: "hunter2x"]).hide("it is hunter2x.") == "it is (secret).")
    #expect(SecretInputs.holdsSecret(name, value: nil, declared: nil))
}

@Test(arguments: [
    ("max-tokens", "4096"), ("token-ttl", "3600"), ("token-lifetime", "1h30m"), ("password-min-length", "1000"),
    ("key-size", "2048"), ("key_name", "deploy"), ("password-file", "/run/pw"), ("token-url", "https://a.org/token"),
    ("tokenizer", "bert-base"), ("keyboard", "german"), ("valkey", "cache"), ("public-key", "ssh-ed25519 AAAA"),
    ("routing-key", "orders"), ("bypass", "intranet"), ("use-token", "true"), ("auth-server", "login.example"),
    ("secretary", "Alice"), ("url", "https://ann@example.org:8443/a@b?page=2"), ("mail", "http://h:80/x?to=a@b.org"),
])
func aPlainSettingStaysReadable(name: String, value: String) {
    #expect(SecretInputs.values(among: [name: value]).isEmpty)
}

@Test func aDescriptionWithAnUnfittingValueIsSecret() {
    let inputs = ["key-file": "line one\nline two", "token-ttl": "ghp_a8Fq0zLm", "password": "123456"]
    #expect(SecretInputs.values(among: inputs) == Set(inputs.values))
}

@Test(arguments: [
    ("postgres://app:s3cr%40t@db:5432/x", "postgres://app:(secret)@db:5432/x"),
    ("redis://:hunter2@cache", "redis://:(secret)@cache"), ("amqp://a:p@ssword@mq/", "amqp://a:(secret)@mq/"),
    ("mysql://a:b/c+d9@db/x", "mysql://a:(secret)@db/x"), ("db://a:x1@h", "(secret)"),
    ("https://ghp_0123456789abcdefghij@github.com/a", "https://(secret)@github.com/a"),
    ("jdbc:mysql://db/x?user=a&password=hunter2&ssl=true", "jdbc:mysql://db/x?user=a&password=(secret)&ssl=true"),
    ("Server=db;Pwd=hunter2;", "Server=db;Pwd=(secret);"), ("host=db password='a b c'", "host=db password='(secret)'"),
])
func aPasswordWithinAValueIsHidden(value: String, shown: String) {
    #expect(filter(["address": value]).hide(value) == shown)
    #expect(filter(["address": value], declared: ["address": false]).hide(value) == value)
}

@Test func aPasswordOfAURLIsAlsoHiddenDecoded() {
    #expect(filter(["url": "db://app:s3cr%40t@db"]).hide("denied: s3cr@t") == "denied: (secret)")
}

@Test func theDeclarationBeatsTheName() {
    let hidden = filter(["motto": "carpe diem", "token": "bus-fare"], declared: ["motto": true, "token": false])
    #expect(hidden.hide("carpe diem, bus-fare") == "(secret), bus-fare")
}

@Test func thePartsOfAStructuredSecretAreHidden() {
    let inputs = [
        "login": #"{"keys":{"a":"First1"},"token":"Second2","token_type":"password","user":"annie"}"#,
        "passwords": #"["Third3",44445555]"#, "db": #"{"host":"db.example","password":"Fifth5"}"#,
    ]
    let line = "annie's password: First1 Second2 Third3 44445555 Fifth5 at db.example"
    #expect(
        filter(inputs, declared: ["login": true]).hide(line)
            == "annie's password: (secret) (secret) (secret) (secret) (secret) at db.example")
}

@Test func theNewestRevisionCorrectsOlderDeclarations() {
    var first = AssemblySpecification(
        name: "a", inputs: ["motto": "one", "key": "same", "pin": "1111"], components: [])
    var second = AssemblySpecification(
        name: "a", inputs: ["motto": "two", "key": "same", "pin": "2222"], components: [])
    first.revision = RevisionNote(number: 1, cause: .launch, time: .now)
    second.revision = RevisionNote(number: 2, cause: .update, time: .now)
    second.declaredSecrets = ["motto": true, "key": false, "pin": false]
    #expect(SecretInputs.values(of: [second, first]) == ["one", "two", "1111"])
}

@Test func noBeginningOfALineShowsAPartOfASecret() {
    var random = SplitMix64(seed: 27)
    func word(_ letters: String, _ length: ClosedRange<Int>) -> String {
        String((0..<Int.random(in: length, using: &random)).compactMap { _ in letters.randomElement(using: &random) })
    }
    for _ in 0..<300 {
        let secrets = [word("XYZ", 4...7), word("XYZ", 4...7)]
        let line = word("ab ", 0...3) + secrets[0] + word("ab ", 1...3) + secrets[1]
        let hidden = SecretFilter(Set(secrets))
        for length in 0...line.count {
            let shown = hidden.hideUnfinished(String(line.prefix(length)))
            #expect(!shown.contains { $0.isUppercase }, "\(secrets) in \(line.prefix(length)): \(shown)")
        }
    }
}

@Test func anyValueIsSearchedWithoutACrash() {
    let pieces = [
        "://", ":", "@", "/", "=", "password", "'", "\"", "{", "[", "]", "%", "%4", " ", "é", "\u{301}", "a", "\n",
    ]
    var random = SplitMix64(seed: 3)
    for _ in 0..<1_000 {
        let value = (0..<Int.random(in: 1...9, using: &random)).compactMap { _ in pieces.randomElement(using: &random) }
            .joined()
        #expect(!SecretInputs.values(among: ["url": value, value: "x"]).contains(""))
        #expect(
            value.filter { !$0.isWhitespace } == "[]"
                || filter(["a": value], declared: ["a": true]).hide(value) == SecretFilter.mark)
    }
}

@Test func aSecretThatAShortenedTextCutsIsHidden() {
    let hidden = filter(["token": "ghp_0123456789"])
    #expect(hidden.hide("ended: sent ghp_01234…; it restarts… g…") == "ended: sent (secret)…; it restarts… g…")
}

@Test func aComponentIsToldOnlyOfItsOwnSecrets() {
    let web = ComponentSpecification(name: "web", command: "serve", environment: ["URL": "db://a:say \"hi\"@h"])
    let specification = AssemblySpecification(
        name: "a", inputs: ["password": "say \"hi\"", "token": "other", "word": "serve"], components: [web])
    #expect(SecretInputs.values(SecretInputs.values(of: [specification]), in: web) == ["say \"hi\""])
}

@Test func aTemplatesHostLearnsOnlyTheSecretsOfItsOwnScripts() {
    var host = ComponentSpecification(name: "vm", command: "gulpd")
    host.runsLifecycle = true
    host.scriptInputs = [#"{"WORD":"say \"#, #""hi\""}"#]
    #expect(SecretInputs.values(["say \"hi\"", "other"], in: host) == ["say \"hi\""])
}

@Test func aLogHidesTheSecretsOfEveryRevisionOfTheAssemblyOnly() {
    let secrets = LogSecrets()
    for (number, password) in ["first1", "second2"].enumerated() {
        let revision = AssemblySpecification(name: "a", inputs: ["password": password], components: [])
        secrets.add(key: Array(Keys.revision("a", number + 1).utf8), value: revision.json)
        #expect(secrets.hide(password, of: "a") == "(secret)")
    }
    #expect(
        secrets.hide("first1 second2", of: "a") == "(secret) (secret)" && secrets.hide("first1", of: "b") == "first1")
}
