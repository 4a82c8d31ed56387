/// An instance on a node, which many causes are about.
package protocol PlacedInstance {
    var instance: InstanceID { get }
    var node: String { get }
}
