import CloudModel
import LaunchRecords

/// The cluster's mark in a domain's metadata.
struct Mark {
    var owner: String
    var pool: String
    /// The storage pool of its volumes. The cloud's setting may change later.
    var storage: String
    var created: Timestamp

    var xml: String {
        """
        <megam:machine xmlns:megam='urn:megam:machine:1' owner='\(Markup.escaped(owner))' \
        pool='\(Markup.escaped(pool))' storage='\(Markup.escaped(storage))' created='\(created.milliseconds)'/>
        """
    }
}

extension Mark {
    init?(domain: String) {
        guard let tag = Markup(domain).from("megam:machine"), let owner = tag.attribute("owner"),
            let pool = tag.attribute("pool"), let storage = tag.attribute("storage"),
            let created = tag.attribute("created").flatMap({ Int64($0) })
        else { return nil }
        self.init(owner: owner, pool: pool, storage: storage, created: Timestamp(milliseconds: created))
    }
}

/// The volume on which the machines' disks are based.
struct BaseImage {
    var path: String
    var format: String
    var bytes: Int64

    init?(volume: String) {
        guard let target = Markup(volume).from("target"), let path = target.from("path")?.text,
            let format = target.from("format")?.attribute("type"), ["qcow2", "raw"].contains(format),
            let bytes = Markup(volume).from("capacity").flatMap({ Int64($0.text) })
        else { return nil }
        self.path = path
        self.format = format
        self.bytes = bytes
    }
}

/// The XML of volumes and domains.
enum Definitions {
    static func volume(_ name: String, bytes: Int64, over base: BaseImage? = nil) -> [UInt8] {
        let backing = base.map {
            "<backingStore><path>\(Markup.escaped($0.path))</path><format type='\($0.format)'/></backingStore>"
        }
        let xml = """
            <volume>
              <name>\(Markup.escaped(name))</name>
              <capacity>\(bytes)</capacity>
              <allocation>0</allocation>
              <target>\(base == nil ? "<format type='raw'/>" : "<format type='qcow2'/><compat>1.1</compat>")</target>
              \(backing ?? "")
            </volume>
            """
        return Array(xml.utf8)
    }

    /// The disks are named by path, because libvirt's AppArmor helper does not follow the name of a volume. The seed
    /// is a virtio disk, because Debian's cloud kernel has no driver for a CD drive. Some boot loaders need a display.
    ///
    /// An Arm machine has no BIOS and no VGA, and QEMU's default CPU for it has 32 bits.
    static func domain(
        _ id: String, mark: Mark, size: Resources, folder: String, network: String, accelerator: String, isArm: Bool
    ) -> [UInt8] {
        let system = isArm ? "<os firmware='efi'><type machine='virt'>hvm</type>" : "<os><type>hvm</type>"
        let emulatedCPU = isArm ? "<cpu mode='maximum'/>" : ""
        let stem = Markup.escaped("\(folder)/\(id)")
        let xml = """
            <domain type='\(accelerator)'>
              <name>\(Markup.escaped(id))</name>
              <metadata>\(mark.xml)</metadata>
              <memory unit='bytes'>\(size.memoryBytes)</memory>
              <vcpu>\(size.millicores / 1_000)</vcpu>
              \(system)<boot dev='hd'/></os>
              <features><acpi/></features>
              \(accelerator == "kvm" ? "<cpu mode='host-passthrough'/>" : emulatedCPU)
              <devices>
                <disk type='file' device='disk'>
                  <driver name='qemu' type='qcow2' discard='unmap'/>
                  <source file='\(stem).disk'/><target dev='vda' bus='virtio'/>
                </disk>
                <disk type='file' device='disk'>
                  <driver name='qemu' type='raw'/>
                  <source file='\(stem).seed'/><target dev='vdb' bus='virtio'/><readonly/>
                </disk>
                <interface type='network'>
                  <source network='\(Markup.escaped(network))'/><model type='virtio'/><rom enabled='no'/>
                </interface>
                <serial type='file'><source path='\(stem).console' append='on'/></serial>
                <rng model='virtio'><backend model='random'>/dev/urandom</backend></rng>
                <video><model type='\(isArm ? "virtio" : "vga")'/></video>
                <controller type='usb' model='none'/>
              </devices>
            </domain>
            """
        return Array(xml.utf8)
    }
}
