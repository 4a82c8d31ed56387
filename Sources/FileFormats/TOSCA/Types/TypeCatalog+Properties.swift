import TOSCAModel

/// Reads the definitions of properties, attributes and parameters.
extension TypeCatalog {
    static let propertyKeys = [
        "type", "description", "required", "default", "value", "status", "constraints", "key_schema", "entry_schema",
        "external_schema", "external-schema", "metadata",
    ]

    /// With `isLenient`, a name may refine a definition that an earlier error has hidden.
    func refine(_ properties: inout [String: PropertyDefinition], by section: Element?, isLenient: Bool) {
        for (key, value) in report.named(section, as: .map) {
            let inherited =
                properties[key.name] ?? (isLenient ? PropertyDefinition(element: value, isRequired: false) : nil)
            let mayDefine = value.isMap && Function(value) == nil
            if let inherited, !(mayDefine && (inherited.schema.isScalar || value.hasOnly(Self.propertyKeys))) {
                properties[key.name] = assigning(value, to: inherited)
            } else if mayDefine || value.isNull {
                properties[key.name] = property(value, refining: inherited, needsType: inherited == nil)
            } else if namesDataType(value) {
                report.warn(value, "should be written as `{type: \(value.name)}`")
                properties[key.name] = property(value, refining: nil)
            } else {
                let near = report.nearest(to: key.name, among: properties.keys)
                let advice = near.map { "did you mean \($0)?" } ?? "define it with type and default"
                report.error(key, "gives a value to \(key.name), which is not inherited; \(advice)")
                properties[key.name] = PropertyDefinition(element: value, isRequired: false)
            }
        }
    }

    /// The inputs of operations, which are definitions or values in types and in templates alike.
    func refine(parameters: inout [String: PropertyDefinition], by section: Element?) {
        guard let section, report.spend(parameters.count, at: section) else { return }
        for (key, value) in report.named(section, as: .map) {
            let hasValue = value["value"] != nil || value["default"] != nil
            let isDefinition =
                value["type"].map(namesDataType) == true || (value.hasOnly(Self.propertyKeys) && hasValue)
                || value.hasOnly(["description", "required"])
            let inherited = parameters[key.name]
            // A data type may have properties that are called as the keynames are.
            let isData = inherited?.schema.dataType.map { value.hasOnly(Array($0.members.properties.keys)) } ?? false
            parameters[key.name] =
                isDefinition && !isData
                ? property(value, refining: inherited)
                : assigning(value, to: inherited ?? PropertyDefinition(element: value, isRequired: false))
        }
    }

    func property(_ element: Element, refining inherited: PropertyDefinition?, needsType: Bool = false)
        -> PropertyDefinition
    {
        let fields = report.fields(element, Self.propertyKeys, short: "type", required: needsType ? ["type"] : [])
        var property = inherited ?? PropertyDefinition(element: element)
        property.element = element
        property.schema = schema(fields, refining: property.schema)
        if let required = fields["required"] { property.isRequired = report.boolean(required) ?? false }
        // A property of the type `null` cannot be required, because its only value counts as missing.
        if property.schema.primitive == .null { property.isRequired = false }
        property.value = fields["value"] ?? fields["default"] ?? property.value
        guard element.place.file != NormativeTypes.file else { return property }
        if let status = fields["status"],
            !["supported", "unsupported", "experimental", "deprecated"].contains(status.name.lowercased())
        {
            report.warn(status, "should be supported, unsupported, experimental or deprecated")
        }
        if let external = fields["external_schema"] ?? fields["external-schema"] {
            report.warn(external, "values are not checked against external schemas")
        }
        if let name = fields["type"], property.schema.primitive == .list, property.schema.parts[.entry] == nil {
            report.warn(name, "the list has no entry_schema, so its entries are not checked")
        }
        writtenProperties.append(property)
        return property
    }

    func refineParts(of schema: inout Schema, by fields: Fields) {
        if let constraints = fields["constraints"], report.spend(schema.clauses.count, at: constraints) {
            schema.clauses += clauses(constraints, as: .list)
        }
        for part in Schema.Part.allCases {
            guard let element = fields[part.rawValue] else { continue }
            let inner = report.fields(
                element, ["type", "description", "constraints", "key_schema", "entry_schema"], short: "type")
            schema.parts[part] = self.schema(inner, refining: schema.parts[part] ?? Schema())
        }
    }

    /// The constraints of a filter or a condition, where a bare value means `equal`.
    func comparisons(_ element: Element) -> [Clause] {
        (element.items ?? [element]).flatMap { item in
            item.isMap && Function(item) == nil ? clauses(item, as: .either) : [Clause(kind: .equal, operand: item)]
        }
    }

    private func clauses(_ element: Element, as form: Report.Form) -> [Clause] {
        report.named(element, as: form).compactMap { key, value in
            let name = report.choice(key, "operator", Constraint.Operator.allCases.map(\.rawValue))
            return name.flatMap(Constraint.Operator.init).map { Clause(kind: $0, operand: value) }
        }
    }

    private func schema(_ fields: Fields, refining inherited: Schema) -> Schema {
        var schema = inherited
        if let name = fields["type"] {
            let primitive = Primitive(rawValue: String(name.name.trimmingPrefix("tosca:")))
            let isAny = name.name == "any" && find(.data, name) == nil
            schema.element = name
            (schema.primitive, schema.dataType) = (primitive, primitive == nil && !isAny ? type(.data, name) : nil)
            if let before = inherited.flattened.primitive, let now = schema.flattened.primitive, before != now {
                report.warn(name, "changes the inherited type \(before.rawValue)", see: [inherited.element])
                schema.clauses = []
            } else if primitive != nil, inherited.dataType != nil {
                // `type: integer` in a refinement does not lift the bounds of an inherited PortDef.
                schema.clauses = inherited.flattened.clauses
            }
        }
        refineParts(of: &schema, by: fields)
        return schema
    }

    private func namesDataType(_ element: Element) -> Bool {
        (Primitive(rawValue: element.name) != nil && !element.isNull) || find(.data, element) != nil
    }

    private func assigning(_ value: Element, to inherited: PropertyDefinition) -> PropertyDefinition {
        var property = inherited
        (property.element, property.value) = (value, value.nonNull ?? inherited.value)
        if value.place.file != NormativeTypes.file { writtenProperties.append(property) }
        return property
    }
}
