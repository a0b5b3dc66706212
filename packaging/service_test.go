package main

import (
	"testing"
	"time"
)

const (
	debFile = "/new/*_$(dpkg --print-architecture).deb"
	rpmFile = "/new/*.$(uname -m).rpm"
)

// testService follows the quick start, and then replaces and removes the package.
func testService(t *testing.T, packages string) {
	for kind, manager := range map[string]struct{ install, replace, remove string }{
		"deb": {"apt install -y " + debFile, "dpkg -i " + debFile, "dpkg -r trivet"},
		"rpm": {"rpm -i --nodeps " + rpmFile, "rpm --reinstall --nodeps " + rpmFile,
			"rpm -e trivet"},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			c, began := boot(t, "--private-network", "--bind-ro", packages+":/new"), time.Now()
			c.run(manager.install)
			c.run("echo long-enough | runuser -u trivet -- trivet setup you@example.org " +
				"--password-stdin --resolver off")
			c.run("systemctl enable --now trivet")
			c.run(sendMessage + readMessage)
			t.Log("a message is read after", time.Since(began))
			if time.Since(began) > time.Minute {
				t.Error("that is more than a minute")
			}
			c.restartBy(manager.replace)
			c.run("systemctl is-enabled trivet" + readMessage)

			// A node that cannot start keeps nobody waiting.
			c.run("echo nonsense >>/var/lib/trivet/node.toml; ! systemctl restart trivet")
			await(t, "closed ports", func() bool { return c.run("ss -Hltn") == "" })
			c.run("sed -i '$d' /var/lib/trivet/node.toml; systemctl restart trivet")

			c.run(manager.remove)
			await(t, "closed ports", func() bool { return c.run("ss -Hltn") == "" })
			c.run("test ! -L /etc/systemd/system/multi-user.target.wants/trivet.service")
			c.run("runuser -u trivet -- test -s /var/lib/trivet/state/mail.db")
		})
	}
}
