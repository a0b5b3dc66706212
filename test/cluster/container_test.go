package cluster

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	mounts "trivet/internal/base/container"
	"trivet/internal/testkit/await"
	"trivet/internal/testkit/need"
	"trivet/internal/testkit/seeds"
	"trivet/test/internal/harness"
)

// deliver sends one more message to a local address, and returns all that were sent.
func (c *container) deliver(to string, sent []harness.Mail) []harness.Mail {
	mail := harness.NewMail(uint64(len(sent)), 500, to+"@"+harness.Domain)

	var client *harness.SMTPClient
	await.Success(c.T, "SMTP", func() (err error) {
		client, err = harness.DialSMTP(c.net.Addr(c.machine) + ":25")
		return err
	})
	defer client.Close()

	c.must(client.Send(mail))
	return append(sent, mail)
}

// wantMail waits until the administrator can read all the messages over IMAP.
func (c *container) wantMail(sent []harness.Mail) {
	c.T.Helper()
	n := &harness.Node{T: c.T, Netns: c.net.Namespace(c.machine), Listen: map[string]string{"imap": "127.0.0.1:143"}}

	await.Success(c.T, "the mail", func() error {
		_, inbox := n.ReadInbox("admin")
		for _, mail := range sent {
			if err := harness.Contains(fmt.Sprint(inbox), mail.Token); err != nil {
				return err
			}
		}
		return nil
	})
}

func (c *container) wantPublishedPorts() {
	for name, address := range c.status().Listen {
		if !regexp.MustCompile(`:` + harness.Port(address) + `\b`).MatchString(fmt.Sprint(c.service.Ports)) {
			c.T.Errorf("the listener %s is on %s, but the ports are %v", name, address, c.service.Ports)
		}
	}
}

func (c *container) wantFailure(reason string) {
	c.T.Helper()
	c.start()
	c.awaitFailure(reason)
}

func (c *container) awaitFailure(reason string) {
	c.T.Helper()
	if err := c.process.Wait(); err == nil || !strings.Contains(c.process.Printed(), reason) {
		c.T.Fatalf("the container ended with %v, want a failure with %q", err, reason)
	}
}

func TestContainerOfOneNode(t *testing.T) {
	t.Parallel()
	withEngine(t, 1, func(e *engine) {
		e.checkVolumes()

		c := e.create(0, "compose.yaml")
		e.Write("settings.toml", "[alias]\n'info@test.example' = ['admin@test.example']\n")
		c.start()
		sent := c.deliver("info", nil) // from the first moment, and a refusal fails the test
		c.awaitHealth()
		c.wantMail(sent)
		c.wantPublishedPorts()

		if open := e.Run("find", c.volume(), "-mindepth", "1", "-maxdepth", "1", "-perm", "/077"); len(open) > 0 {
			t.Errorf("others have access to %s", open)
		}

		c.stop()
		c.awaitLog("msg=stopped")
		e.Write("settings.toml", "not read again")
		c.start()
		c.awaitHealth()
		sent = c.deliver("info", sent)
		c.wantMail(sent)

		c.checkHiddenSenders()
		c.restoreFromBackup()
		c.wantMail(sent)
		c.stop()
	})
}

// restoreFromBackup tries the places for backups, and then restores into an empty volume as the manual does.
func (c *container) restoreFromBackup() {
	trivet := func(args ...string) string {
		out, err := c.runc(append([]string{"exec", c.id, "trivet"}, args...)...)
		if err != nil && args[0] != "doctor" { // it fails for other findings
			c.T.Fatalf("trivet %v: %v\n%s", args, err, out)
		}
		return out
	}
	harness.WantAll(c.T, trivet("backup", "key", "-"), "AGE-SECRET-KEY-")

	trivet("backup", "/var/lib/trivet/backups")
	harness.WantAll(c.T, trivet("doctor", "--offline"), "/var/lib/trivet/backups is inside the data directory")
	if !mounts.InMemory(c.volume()) {
		trivet("backup", "/tmp/backups")
		harness.WantAll(c.T, trivet("doctor", "--offline"), "/tmp/backups is in memory")
	}

	trivet("backup", "/mnt/backup")
	if out := trivet("doctor", "--offline"); strings.Contains(out, "place of the backups") {
		c.T.Errorf("doctor objects to the mount for backups:\n%s", out)
	}

	c.stop()
	c.wipe()
	c.runOnce("restore", "/mnt/backup")
	c.start()
	c.awaitHealth()
}

// checkVolumes checks that start sets up only on a named volume, but serves from an anonymous one too.
func (e *engine) checkVolumes() {
	const refusal = "no named volume is mounted at /var/lib/trivet"

	c := e.create(0, "compose.yaml")
	c.service.Volumes = nil
	c.service.ReadOnly = false
	c.wantFailure(refusal)

	anonymous := c.bundle + "/volumes/" + strings.Repeat("5f", 32) + "/_data"
	e.Run("install", "-d", "-m", "777", anonymous)
	c.service.Volumes = []string{anonymous + ":/var/lib/trivet:rw"}
	c.wantFailure(refusal)

	c.runOnce("setup", "admin@"+harness.Domain)
	c.start()
	c.awaitHealth()
	c.stop()
}

// checkHiddenSenders connects from the container's gateway, as a port forwarder does.
func (c *container) checkHiddenSenders() {
	doctor := func() string {
		out, _ := c.runc("exec", c.id, "trivet", "doctor", "--offline") // it fails for other findings
		return out
	}
	if out := doctor(); strings.Contains(out, "container network") || strings.Contains(out, "chown") {
		c.T.Errorf("doctor objects to a sound container:\n%s", out)
	}

	c.net.Must("addr add 172.30.0.1/24 dev eth0")
	c.net.Must("-n " + c.net.Namespace(0) + " addr add 172.30.0.2/24 dev eth0")
	c.net.Must("-n " + c.net.Namespace(0) + " route add default via 172.30.0.1")
	for range 3 {
		client, err := harness.DialSMTP("172.30.0.2:25")
		c.must(err)
		client.Close()
	}
	harness.WantAll(c.T, doctor(), "container network", "172.30.0.1")
}

// members holds the containers of a cluster.
type members []*container

func (e *engine) createMembers() members {
	return members{e.create(0, "member.yaml"), e.create(1, "member.yaml"), e.create(2, "member.yaml")}
}

func (all members) each(do func(*container)) {
	for _, c := range all {
		do(c)
	}
}

// wantOneCluster waits until all are healthy, and checks that they and no others are its nodes.
func (all members) wantOneCluster() (ids []string) {
	all.each((*container).awaitHealth)
	all.each(func(c *container) { ids = append(ids, c.status().Node) })

	await.Success(all[0].T, "one cluster", func() error {
		var got []string
		for _, n := range all[0].status().Nodes {
			got = append(got, n.ID)
		}

		slices.Sort(got)
		if !slices.Equal(got, ids) {
			return fmt.Errorf("its nodes are %v, want %v", got, ids)
		}
		return nil
	})
	return ids
}

// replace kills a container, and starts it on an empty volume.
func (c *container) replace() {
	c.end("KILL")
	c.wipe()
	c.start()
}

func TestContainersOfThreeNodes(t *testing.T) {
	t.Parallel()
	withEngine(t, 3, func(e *engine) {
		all := e.createMembers()
		all[2].start()
		all[0].start()
		all[0].awaitLog("cannot connect to mx2.test.example:7000")
		if err := all[0].checkHealth(); err == nil || !strings.Contains(err.Error(), "has not entered its cluster") {
			t.Fatalf("with two of three nodes, the health check says %v; want that the node waits", err)
		}

		all[1].start()
		first := all.wantOneCluster()
		all[1].wantPublishedPorts()
		sent := all[1].deliver("admin", nil)

		all.each((*container).stop)
		all.each((*container).start)
		if ids := all.wantOneCluster(); !slices.Equal(ids, first) {
			t.Fatalf("after a restart the nodes are %v, want %v", ids, first)
		}

		for _, c := range all {
			c.replace()
			c.awaitHealth()
			sent = c.deliver("admin", sent)
		}
		for i, id := range all.wantOneCluster() {
			all[i].wantMail(sent)
			if id == first[i] {
				t.Errorf("a wiped node has kept the ID %s", id)
			}
		}
		if status := all[0].trivet("status"); strings.Count(status, "started without its data") != len(all) {
			t.Errorf("the status does not report each wiped node once: %s", status)
		}
	})
}

// Nodes without a key refuse an encrypted cluster, whose founder serves nobody while it is alone.
func TestContainersOfAnEncryptedFounder(t *testing.T) {
	t.Parallel()
	withEngine(t, 3, func(e *engine) {
		e.secret("key", "9c1e5a7730b2d4f8e6015b3c8a47d92f6e0b1c35a8d7f4290c6e3b51d8a2f704")
		encrypt := func(c *container) {
			c.service.Volumes = append(c.service.Volumes, e.Home+"/secrets/key:/key:ro")
			c.service.Environment["TRIVET_ENCRYPTION_KEY_FILE"] = "/key"
		}

		all := e.createMembers()
		founder := all[0]
		encrypt(founder)
		all.each((*container).start)
		all[1:].each(func(c *container) { c.awaitFailure("the cluster is encrypted, but this node is not") })

		founder.end("KILL")
		founder.start()
		founder.awaitLog("waiting for a second node")
		all[1].wantFailure("the cluster is encrypted") // so the founder leads again
		if founder.checkHealth() == nil || strings.Contains(founder.process.Printed(), "msg=ready") {
			t.Fatal("the founder is ready without a second voter")
		}

		encrypt(all[1])
		all[1].start()
		all[:2].wantOneCluster()
	})
}

func TestContainersThatNeedAnAdministrator(t *testing.T) {
	t.Parallel()
	withEngine(t, 3, func(e *engine) {
		all := e.createMembers()
		all.each((*container).start)
		ids := all.wantOneCluster()
		sent := all[0].deliver("admin", nil)

		// A removed name needs an invitation, but only once.
		all[0].trivet("cluster", "remove", ids[1])
		all[1].replace()
		all[1].awaitLog("an administrator has removed this name")
		all[1].stop()

		var invitation struct{ Token string }
		e.must(json.Unmarshal([]byte(all[0].trivet("cluster", "invite", "--json")), &invitation))
		e.secret("invitation", invitation.Token)
		all[1].service.Volumes = append(all[1].service.Volumes, e.Home+"/secrets/invitation:/invitation:ro")
		all[1].service.Environment["TRIVET_INVITATION_FILE"] = "/invitation"
		all[1].start()
		all.wantOneCluster()
		all[1].replace()
		all.wantOneCluster()

		// Two wiped nodes wait, whether or not the third answers, until that is recovered.
		all[2].stop()
		all[:2].each((*container).replace)
		all[0].awaitLog("cannot connect to mx3")
		all[2].start()
		all[:2].each(func(c *container) { c.awaitLog("it needs a majority") })
		all[2].stop()

		all[2].runOnce("cluster", "recover", "--yes-the-other-nodes-are-lost")
		all[2].start()
		all.wantOneCluster()
		all[0].wantMail(sent)
	})
}

// A node that is restored from a backup admits the two that wait for it.
func TestContainersAreRestored(t *testing.T) {
	t.Parallel()
	withEngine(t, 3, func(e *engine) {
		all := e.createMembers()
		last := all[2]
		e.Run("install", "-d", "-m", "777", "backup")
		last.service.Volumes = append(last.service.Volumes, e.Home+"/backup:/backup:rw")

		all.each((*container).start)
		all.wantOneCluster()
		sent := last.deliver("admin", nil)
		last.trivet("backup", "/backup")

		all.each((*container).stop)
		all.each((*container).wipe)
		all[:2].each((*container).start)
		last.runOnce("restore", "/backup")
		last.start()

		all.each((*container).awaitHealth)
		all[0].wantMail(sent)
	})
}

// runOnce runs a stopped container with another command.
func (c *container) runOnce(command ...string) {
	usual := c.image.Cmd
	c.image.Cmd = command
	c.start()
	c.image.Cmd = usual

	c.must(c.process.Wait())
}

// TestFoundingUnderFaults kills and unplugs real nodes while they found a cluster, and while one returns.
func TestFoundingUnderFaults(t *testing.T) {
	need.Long(t, "make founding")
	t.Parallel()
	withEngine(t, 3, func(e *engine) {
		all := e.createMembers()
		random := seeds.Rand(0)
		pause := func() { time.Sleep(time.Duration(random.IntN(900)) * time.Millisecond) }
		torment := func() {
			for range 8 {
				pause()
				c := all[random.IntN(len(all))]
				if random.IntN(3) == 0 {
					plugIn := e.net.Unplug(c.machine)
					pause()
					plugIn()
				} else {
					c.end("KILL")
					c.start()
				}
			}
		}

		for range harness.Number(t, "TRIVET_FOUNDINGS", 20) {
			all.each((*container).wipe)
			all.each((*container).start)
			torment()
			all.wantOneCluster()
			sent := all[0].deliver("admin", nil)

			all[random.IntN(len(all))].replace()
			torment()
			all.wantOneCluster()
			all.each(func(c *container) { c.wantMail(sent) })
			all.each((*container).stop)
		}
	})
}
