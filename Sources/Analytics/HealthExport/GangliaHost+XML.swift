extension GangliaHost {
    /// Returns the document that a gmond would serve for these hosts.
    ///
    /// - Parameter now: in seconds since 1970.
    static func xml(_ hosts: [GangliaHost], cluster: String, now: Int64) -> String {
        """
        <?xml version="1.0" encoding="ISO-8859-1" standalone="yes"?>
        <GANGLIA_XML VERSION="3.7.2" SOURCE="gmond">
        <CLUSTER NAME="\(word(cluster))" LOCALTIME="\(now)" OWNER="unspecified" LATLONG="unspecified" URL="unspecified">
        \(hosts.map { $0.element(now: now) }.joined())</CLUSTER>
        </GANGLIA_XML>

        """
    }

    /// Ganglia calls a host down when TN passes four times TMAX, and forgets it after DMAX.
    private func element(now: Int64) -> String {
        // The cap keeps a silent node in the list for as long as the store has it.
        let age = min(ageSeconds ?? .max, 43_200)
        var text = """
            <HOST NAME="\(name)" IP="\(address)" TAGS="" REPORTED="\(now - age)" TN="\(age)" TMAX="20" DMAX="86400" \
            LOCATION="\(location)" GMOND_STARTED="0">

            """
        for metric in metrics {
            text += """
                <METRIC NAME="\(metric.name)" VAL="\(metric.value)" TYPE="\(metric.type)" UNITS="\(metric.units)" \
                TN="\(age)" TMAX="\(GangliaMetric.expectedSeconds)" DMAX="\(metric.lifeSeconds)" SLOPE="both">
                <EXTRA_DATA>
                <EXTRA_ELEMENT NAME="GROUP" VAL="\(metric.group)"/>
                </EXTRA_DATA>
                </METRIC>

                """
        }
        return text + "</HOST>\n"
    }
}
