/// The abbreviations of time zones that `date` prints.
public enum ZoneAbbreviation {
    /// The abbreviations with one meaning, in minutes east of Greenwich.
    static let offsetMinutes: [String: Int] = [
        "Z": 0, "UT": 0, "UTC": 0, "GMT": 0, "WET": 0, "WEST": 60, "CET": 60, "CEST": 120, "MET": 60, "MEST": 120,
        "EET": 120, "EEST": 180, "MSK": 180, "WAT": 60, "CAT": 120, "SAST": 120, "EAT": 180, "IDT": 180, "PKT": 300,
        "WIB": 420, "WITA": 480, "WIT": 540, "HKT": 480, "JST": 540, "KST": 540, "AWST": 480, "ACST": 570, "ACDT": 630,
        "AEST": 600, "AEDT": 660, "NZST": 720, "NZDT": 780, "NST": -210, "NDT": -150, "ADT": -180, "EST": -300,
        "EDT": -240, "MST": -420, "MDT": -360, "PDT": -420, "AKST": -540, "AKDT": -480, "HST": -600, "HDT": -540,
    ]

    /// The abbreviations that people use for several zones, with a city of each.
    public static let ambiguous: [String: [String]] = [
        "AST": ["America/Halifax", "Asia/Riyadh"], "BST": ["Europe/London", "Asia/Dhaka"],
        "CDT": ["America/Chicago", "America/Havana"], "CST": ["America/Chicago", "Asia/Shanghai", "America/Havana"],
        "GST": ["Asia/Dubai", "Atlantic/South_Georgia"], "IST": ["Asia/Kolkata", "Europe/Dublin", "Asia/Jerusalem"],
        "PST": ["America/Los_Angeles", "Asia/Manila"], "SST": ["Asia/Singapore", "Pacific/Pago_Pago"],
    ]
}
