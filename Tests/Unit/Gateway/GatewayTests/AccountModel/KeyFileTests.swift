import AccountModel
import Testing

private let line = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIKgwoiXXIaBQzvXu6sfbT5JvT9TcYKPlUO4N9GJbrS01"

private func savedForms(of text: String) -> [[UInt8]] {
    let little = text.utf16.flatMap { [UInt8($0 & 0xff), UInt8($0 >> 8)] }
    let big = text.utf16.flatMap { [UInt8($0 >> 8), UInt8($0 & 0xff)] }
    let latin = text.unicodeScalars.map { UInt8($0.value) }
    let plain = Array(text.utf8)
    return [
        plain, [0xef, 0xbb, 0xbf] + plain, little, [0xff, 0xfe] + little, [0xfe, 0xff] + big, latin, latin + [0x1a],
        plain + [0],
    ]
}

@Test(arguments: savedForms(of: "\(line) Zoë\r\n"))
func aKeyIsReadInEveryEncoding(bytes: [UInt8]) throws {
    let key = try SSHPublicKey(pasted: SSHPublicKey.text(ofFile: bytes))
    #expect(key.line == line && key.comment == "Zoë")
}

@Test(arguments: savedForms(of: "-----BEGIN OPENSSH PRIVATE KEY-----\r\n"))
func aPrivateKeyIsRecognisedInEveryEncoding(bytes: [UInt8]) {
    let error = #expect(throws: (any Error).self) { try SSHPublicKey(pasted: SSHPublicKey.text(ofFile: bytes)) }
    #expect("\(error as Any)".contains("private key"))
}
