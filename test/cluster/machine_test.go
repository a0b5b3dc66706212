package cluster

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/need"
)

// TestMachine follows the quickstart on a whole Debian, and then does what its owner does in the next
// months. It does not run in parallel, because the emulator takes a core.
func TestMachine(t *testing.T) {
	released := need.Variable(t, "TRIVET_UPGRADE_FROM", "make machine")

	withGuest(t, 1024, []string{testedCommit(), released}, func(g *guest) {
		source := g.source(testedCommit())
		g.put(source+"/bin/package/*.deb", "/root")

		g.followQuickstart(source + "/docs/quickstart.md")
		g.runLoads()
		g.hang()
		g.installMail()
		g.rebootWithCronJob()
		g.installOtherMailServer()
		g.upgradeFrom(g.source(released))
		g.scheduleBackup()
		g.reinstall()
	})
}

// followQuickstart types the commands of the guide, and publishes the records when the guide says so.
func (g *guest) followQuickstart(file string) {
	directory, root := g.internet.authority.Directory()
	g.put(root, "/srv")
	g.put(g.internet.authority.Issued, "/srv")
	g.run("cat /srv/issued.pem >>/etc/ssl/certs/ca-certificates.crt")

	repository, _ := filepath.Abs("../..")
	relative, err := filepath.Rel(repository, file)
	if err != nil {
		g.t.Fatal(err)
	}

	reader := &guideReader{t: g.t}
	for _, step := range readGuide(g.t, relative) {
		switch step.command {
		case "trivet domain dns example.org": // nothing is published yet, whatever /etc/hosts says
			g.expect("trivet domain check example.org", "fail A mx1.example.org", "fail PTR")
		case "trivet certificate acme --agree":
			g.run("trivet certificate acme --directory " + directory + " --root /srv/directory.pem")
		}

		printed := g.follow(step, reader)
		reader.printed += printed + "\n"
		if strings.HasPrefix(step.command, "trivet domain dns") {
			g.internet.publish(printed)
		}
	}
}

// follow repeats a command until it prints what the guide shows. A command that fails has three attempts.
func (g *guest) follow(step guideStep, reader *guideReader) (printed string) {
	g.note(step.command)
	for began, failures := time.Now(), 0; ; time.Sleep(3 * time.Second) {
		printed, err := g.ssh(reader.withNumber(step.command), strings.NewReader(reader.password()+"\n"))
		if err != nil {
			failures++
		} else if line := step.missingLine(printed); line != "" {
			err = fmt.Errorf("no %q", line)
		}

		if err == nil {
			return printed
		}
		if failures == 3 || time.Since(began) > guestPatience {
			g.t.Errorf("%s: %v\n%s", step.command, err, printed)
			return printed
		}
	}
}

// installMail installs a program that needs a mail server. apt must take Trivet for one.
func (g *guest) installMail() {
	if out := g.run("apt install --simulate bsd-mailx"); strings.Contains(out, "exim4") {
		g.t.Fatalf("mail brings Exim:\n%s", out)
	}

	g.run("apt install bsd-mailx; echo Hello | mail -s by-mail root")
	g.awaitDelivery("by-mail")
}

func (g *guest) awaitDelivery(subject string) {
	g.await("trivet trace you@example.org | grep 'Subject: .*" + subject + "'")
}

// rebootWithCronJob checks that the mail of a job at boot arrives, although the node starts long after cron.
func (g *guest) rebootWithCronJob() {
	const slowStart = "/etc/systemd/system/trivet.service.d/slow.conf"
	g.run("echo '@reboot root echo booted' >/etc/cron.d/booted")
	g.run(`mkdir ` + filepath.Dir(slowStart) + `
		printf '[Service]\nExecStartPre=sh -c "until ls /var/lib/trivet-maildrop | grep -q .; do sleep 1; done"\n' >` + slowStart)

	g.reboot()
	g.await("systemctl is-active trivet")
	g.awaitDelivery("echo booted")

	g.run("rm /etc/cron.d/booted " + slowStart + "; systemctl daemon-reload")
}

// otherMailServer installs a stand-in for Exim, whose own scripts would take ten minutes. Its daemon only listens.
const otherMailServer = `mkdir -p other/DEBIAN other/usr/sbin
	printf '%s\n' 'Package: other-mta' 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: a mail server' \
		{Provides,Conflicts,Replaces}': mail-transport-agent' >other/DEBIAN/control
	cp /usr/bin/systemd-socket-activate other/usr/sbin/other-mta
	ln -s other-mta other/usr/sbin/sendmail
	dpkg-deb -Znone -b other
	apt install ./other.deb`

// installOtherMailServer lets it take the link and port 25, and then removes Trivet with its data.
func (g *guest) installOtherMailServer() {
	g.run(otherMailServer)
	g.expect("trivet doctor --offline", "warn …/usr/sbin/sendmail is another program (/usr/sbin/other-mta)", "trivet-sendmail")

	g.run("systemctl stop trivet; systemd-run -u other-mta other-mta -l 127.0.0.1:25 true")
	g.await("ss -Hltnp sport 25 | grep other-mta")
	g.expect("trivet doctor", "other-mta listens on port 25…systemctl disable --now other-mta")

	g.run("systemctl stop other-mta; cp /usr/bin/trivet trivet-new; dpkg -r trivet; rm -r /var/lib/trivet /var/backups/trivet")
}

// upgradeFrom installs an earlier release beside the other mail server, and upgrades it as the manual says.
func (g *guest) upgradeFrom(source string) {
	g.put(source+"/bin/package/trivet_*.deb", "old")
	g.run("dpkg -i old/trivet_*.deb")
	g.run("trivet setup you@example.org --hostname mx1.example.org; systemctl enable --now trivet")
	g.await("echo 'Subject: before-upgrade' | trivet sendmail root")

	g.t.Log(g.run("trivet upgrade ./trivet-new --timeout 10m --run 'apt install -y /root/trivet_*_amd64.deb'"))
	g.run(`test "$(/proc/$(systemctl show --value -p MainPID trivet)/exe version)" = "$(./trivet-new version)"`)
	g.awaitDelivery("before-upgrade")
	g.expect("dpkg -s other-mta", "Status: install ok installed")
}

// scheduleBackup checks that the service can write to the quickstart's directory as it comes.
func (g *guest) scheduleBackup() {
	g.run("trivet backup schedule /var/backups/trivet")
	g.t.Log(g.await(`trivet backup list /var/backups/trivet | grep -E '[0-9]{8}-[0-9]{6}-'`))
}

// reinstall runs the scripts of a removal and a new installation. Unpacking once more would take minutes.
func (g *guest) reinstall() {
	g.expect("cd /var/lib/dpkg/info; ./trivet.prerm remove; ./trivet.postinst configure", "The service is disabled… systemctl enable --now trivet")
	g.expect("trivet status", "start the service")
}
