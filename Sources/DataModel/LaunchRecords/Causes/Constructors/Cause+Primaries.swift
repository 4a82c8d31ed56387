/// The constructors of the causes about primaries, their copies, and bindings to other assemblies.
extension Cause {
    package static func noPrimary(component: String) -> Cause { Cause(.noPrimary, component: component) }
    package static func becomesPrimary(of run: some PlacedInstance) -> Cause {
        Cause(.becomesPrimary, instance: run.instance, node: run.node)
    }

    package static func awaitsSuccessor(of run: some PlacedInstance) -> Cause {
        Cause(.awaitsSuccessor, instance: run.instance, node: run.node, component: run.instance.component)
    }

    package static func primaryGoesLast(of run: some PlacedInstance) -> Cause {
        Cause(.primaryGoesLast, instance: run.instance, node: run.node, component: run.instance.component)
    }
    package static func handsOver(of run: some PlacedInstance) -> Cause {
        Cause(.handsOver, instance: run.instance, node: run.node)
    }
    package static func notHandedOver(of run: some PlacedInstance, milliseconds: Int64) -> Cause {
        Cause(.notHandedOver, instance: run.instance, node: run.node, milliseconds: milliseconds)
    }
    package static func waitsToRebuild(of run: some PlacedInstance, milliseconds: Int64) -> Cause {
        Cause(.waitsToRebuild, instance: run.instance, node: run.node, milliseconds: milliseconds)
    }
    package static func startsEmpty(of run: some PlacedInstance, from: String?, holder: InstanceID) -> Cause {
        Cause(.startsEmpty, instance: run.instance, node: run.node, from: from, holder: holder)
    }

    package static func unknownProvider(component: String, name: String) -> Cause {
        Cause(.unknownProvider, component: component, name: name)
    }
    package static func waitsForProvider(component: String, name: String) -> Cause {
        Cause(.waitsForProvider, component: component, name: name)
    }
    package static func bindingRefused(component: String, name: String, detail: String) -> Cause {
        Cause(.bindingRefused, component: component, name: name, detail: detail)
    }
    package static func bindingSecretUnusable(component: String, name: String, count: Int) -> Cause {
        Cause(.bindingSecretUnusable, component: component, name: name, count: count)
    }
}
