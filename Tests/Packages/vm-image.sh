#!/bin/sh
# Usage, as root and with mounts of its own: vm-image.sh LAYERS FOLDER [PACKAGE ...]
# Adds a kernel and a boot loader to the image of the provisioner `local`, whose layers are given, and writes FOLDER/disk.qcow2.
# The disk has $DISK_GIB GiB, or 4. It also gets the packages, and the files of FOLDER/files.
set -eu
layers=$1 gib=${DISK_GIB:-4}
cd "$2"
shift 2
mkdir upper work root
mount -t overlay image -o "lowerdir=$layers,upperdir=$PWD/upper,workdir=$PWD/work" root
mount -t proc proc root/proc
mount -t tmpfs run root/run
cp /etc/resolv.conf /etc/hosts root/etc/
apt-config dump | grep -Ei '^Acquire::(https?::|Check-)' >root/run/apt.conf || true
mkdir -p root/etc/initramfs-tools/conf.d root/usr/share/initramfs-tools/modules.d
printf 'MODULES=list\nCOMPRESSLEVEL=1\n' >root/etc/initramfs-tools/conf.d/small
printf 'virtio_pci\nvirtio_blk\next4\n' >root/usr/share/initramfs-tools/modules.d/virtio
printf '#!/bin/sh\nexit 101\n' >root/usr/sbin/policy-rc.d
chmod 755 root/usr/sbin/policy-rc.d
chroot root env DEBIAN_FRONTEND=noninteractive TMPDIR=/tmp sh -ec '
    apt="apt-get -qq -y -c /run/apt.conf -o Acquire::Languages=none -o APT::Sandbox::User=root -o Dpkg::Options::=--force-unsafe-io"
    $apt update
    $apt install --no-install-recommends linux-image-cloud-amd64 udev ifupdown e2fsprogs "$@"
    $apt clean
    rm -rf /usr/sbin/policy-rc.d /var/lib/apt/lists/*' sh "$@"
umount root/proc root/run
# cloud-init keeps NoCloud as its only source, but sets up the network. The machine reaches no mirror.
sed -i '/^network:/d' root/etc/cloud/cloud.cfg.d/99-megam-local.cfg
for file in resolv.conf machine-id apt/sources.list; do : >root/etc/$file; done
echo '127.0.0.1 localhost' >root/etc/hosts
echo localhost >root/etc/hostname
[ ! -d files ] || cp -R files/. root

# The first partition has 64 MiB for SYSLINUX and the kernel, and the second is the root.
truncate --size "${gib}G" disk
printf '1MiB,64MiB,e,*\n65MiB,,83\n' | sfdisk --quiet disk
# The emulated CPU is slow, so the boot leaves out all that it can.
savings='mitigations=off cryptomgr.notests fsck.mode=skip systemd.mask=serial-getty@ttyS0.service systemd.mask=getty.target'
echo "default /kernel initrd=/initrd root=/dev/vda2 rw console=ttyS0 quiet $savings" >syslinux.cfg
mformat -i disk@@1M -T 131072 -h 64 -s 32 -H 2048 ::
mcopy -i disk@@1M root/boot/vmlinuz-* ::kernel
mcopy -i disk@@1M root/boot/initrd.img-* ::initrd
mcopy -i disk@@1M syslinux.cfg ::
syslinux --install --offset $((1 << 20)) disk
dd if=/usr/lib/syslinux/mbr/mbr.bin of=disk conv=notrunc status=none
mkfs.ext4 -q -F -d root -E offset=$((65 << 20)) disk $((gib * 1024 - 96))M
qemu-img convert -O qcow2 disk disk.qcow2
