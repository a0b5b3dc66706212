package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

// installers put a package into the empty $ROOT with the tool that people use for it, and set
// $OWNER to who runs it.
var installers = map[string]string{
	"archive": `mkdir usr; tar -xzf $OUT/*-$ARCH.tar.gz --strip-components=1 -C usr
		grep -q '^ExecStart=/usr/local/bin/trivet serve' usr/lib/systemd/system/trivet.service`,
	"deb": `mkdir -p etc var/lib/dpkg; touch etc/passwd etc/group
		dpkg --root=$ROOT --log=/dev/null --force-script-chrootless,depends,architecture \
			-i $OUT/*_$ARCH.deb
		zgrep -q 'trivet domain add' usr/share/man/man1/trivet.1.gz
		bash -n usr/share/bash-completion/completions/trivet
		test -s usr/share/zsh/vendor-completions/_trivet
		OWNER=$(grep ^trivet: etc/passwd | cut -d: -f3,4)`,
	// rpm runs scripts within the root, which has no shell: testService runs them.
	"rpm": `rpm --root $ROOT -i --nodeps --noscripts --ignorearch $OUT/*.$MACHINE.rpm
		test -s usr/share/fish/vendor_completions.d/trivet.fish`,
	"image": `skopeo --insecure-policy --override-arch $ARCH copy -q \
			oci-archive:$(echo $OUT/*.oci.tar) oci:../layout:one
		umoci raw unpack --image ../layout:one ../unpacked; mv ../unpacked/* .
		OWNER=65532:65532`,
}

// mainJob sets a node up within $ROOT, sends it a message and reads that.
const mainJob = `
	grep -q '^==== modernc.org/sqlite ' usr/share/doc/trivet/copyright
	grep -q '^FreeType ' usr/share/doc/trivet/copyright
	[ -z "$QEMU" ] || cp /usr/bin$QEMU .
	chmod 755 .; ip link set lo up; echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start
	trivet="chroot --userspec=${OWNER:-0} . $QEMU /usr/bin/trivet"
	$trivet version | grep "1.2.3 .*linux/$ARCH, commit [0-9a-f]\{12\})"
	echo long-enough | $trivet setup you@example.org --password-stdin --resolver off
	$trivet serve &` + sendMessage + readMessage

const sendMessage = `
	printf 'From: me@example.net\r\nSubject: It works\r\n\r\nHello\r\n' >message
	curl -sS --retry 60 --retry-delay 1 --retry-all-errors smtp://127.0.0.1/client.example.net \
		--mail-from me@example.net --mail-rcpt you@example.org -T message`

const readMessage = `
	curl -sS -u you@example.org:long-enough 'imap://127.0.0.1/INBOX;MAILINDEX=1' | grep 'It works'`

func TestPackages(t *testing.T) {
	out := filepath.Join(t.TempDir(), "out")
	if err := makeRelease("..", "1.2.3", []string{"amd64", "arm64"}, out); err != nil {
		t.Fatal(err)
	}
	t.Run("service", func(t *testing.T) { testService(t, out) })
	t.Run("upgrade", func(t *testing.T) { testUpgrade(t, out) })
	for arch, machine := range map[string]string{"amd64": "x86_64", "arm64": "aarch64"} {
		for kind, install := range installers {
			t.Run(kind+"-"+arch, func(t *testing.T) {
				t.Parallel()
				if exec.Command("unshare", "--net", "--pid", "--fork", "true").Run() != nil {
					t.Skip("needs to create namespaces: run the tests as root")
				}
				begin := fmt.Sprintf("mkdir root; cd root; ROOT=$PWD OUT=%s ARCH=%s MACHINE=%s\n",
					out, arch, machine)
				if arch != runtime.GOARCH {
					begin += "QEMU=/qemu-$MACHINE-static\n"
				}
				// The node ends with the first process of its namespace.
				shell(t, t.TempDir(), begin+install+mainJob, "unshare", "--net", "--pid",
					"--kill-child", "--mount-proc")
			})
		}
	}
}

// TestReproducible builds the last commit twice. The builds share neither a directory nor a cache.
func TestReproducible(t *testing.T) {
	build := func() (out string) {
		clone := t.TempDir()
		shell(t, "..", "git clone -q . "+clone)

		out = filepath.Join(t.TempDir(), "out")
		if err := makeRelease(clone, "1.2.3", []string{"amd64", "arm64"}, out); err != nil {
			t.Fatal(err)
		}
		return out
	}

	first := build()
	t.Setenv("GOCACHE", t.TempDir())
	second := build()

	shell(t, second, "sha256sum -c "+first+"/SHA256SUMS")
}

func TestGoInstall(t *testing.T) {
	source, _ := filepath.Abs("..")
	shell(t, t.TempDir(), `git clone -q --depth 1 file://`+source+` clone
		GOBIN=$PWD go -C clone install ./cmd/trivet; ./trivet version`)
}

func TestModuleWithoutLicenceIsRefused(t *testing.T) {
	if _, err := licenceIn(t.TempDir()); err == nil || !strings.Contains(err.Error(), "licence") {
		t.Errorf("got %v", err)
	}
}

func TestPDFiumLicences(t *testing.T) {
	terms, err := appendPDFium(nil, pdfiumChecked)
	for _, holder := range []string{"PDFium Authors", "Shemanarev", "G. Lane", "Unicode, Inc"} {
		if !strings.Contains(string(terms), holder) {
			t.Errorf("no notice of %s (%v)", holder, err)
		}
	}
	if _, err := appendPDFium(nil, "v9.0.0"); err == nil {
		t.Error("a version that nobody has checked is shipped")
	}
}

func shell(t *testing.T, dir, script string, wrapper ...string) {
	t.Helper()
	args := append(wrapper, "sh", "-exc", script)
	cmd := exec.CommandContext(t.Context(), args[0], args[1:]...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "TMPDIR=", "TRIVET_DATA=")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// needPrograms skips the test unless the programs are installed.
func needPrograms(t *testing.T, programs ...string) {
	t.Helper()
	for _, program := range programs {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("needs %s: apt install %[1]s", program)
		}
	}
}
