package cluster

import (
	"crypto/tls"
	"net/http"
	"strings"
	"testing"

	"trivet/internal/testkit/freeport"
	"trivet/test/internal/harness"
)

const serviceName = "post." + domain

// presents reports whether a listener's certificate for a client without SNI covers name.
func presents(address, name string) bool {
	conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true})
	if err != nil {
		return false
	}
	defer conn.Close()
	return conn.ConnectionState().PeerCertificates[0].VerifyHostname(name) == nil
}

func TestClientsGetTheServiceName(t *testing.T) {
	t.Parallel()
	n := harness.Office{Node: &harness.Node{T: t, Data: t.TempDir(), Listen: harness.UsualListeners(t)}}
	for _, name := range []string{"https", "imaps", "submissions"} {
		n.Listen[name] = freeport.Addr(t)
	}
	const admin = "admin@" + domain
	setup := "setup " + admin + " --password-stdin --hostname mx1." + domain + " --listen " + n.ListenFlag()
	n.Refuses(setup+" --service-name 192.0.2.1", "not a full host name")
	n.Run(setup+" --service-name Post."+domain, `"url":"https://`+serviceName)
	n.Start()
	t.Cleanup(n.Stop)
	n.Run("domain dns "+domain, `"CNAME","value":"`+serviceName, `"10 mx1.`, harness.Port(n.At("imaps"))+" "+serviceName)
	n.Run("site add www --host www." + domain)
	v := harness.NewSiteVisitor(n.Node)
	uses := func(name string) {
		t.Helper()
		for _, path := range []string{"/mail/config-v1.1.xml?emailaddress=", "/apple.mobileconfig?email="} {
			v.Get("https://autoconfig."+domain+path+admin).Is(http.StatusOK, ">"+name+"<")
		}
		origin := "https://" + name + ":" + harness.Port(n.At("https"))
		for _, path := range []string{"/.well-known/jmap", "/.well-known/caldav"} {
			v.Get("https://"+domain+":"+harness.Port(n.At("https"))+path).Has("Location", origin+path)
		}
		v.Get(origin+"/.well-known/jmap", harness.SiteBasic("admin", harness.Password)).
			Is(http.StatusOK, `"apiUrl":"`+origin)
		n.Run("fetch client list", origin) // built like the links in mail
		if !presents(n.At("imaps"), name) {
			t.Errorf("the certificate lacks %s", name)
		}
	}
	uses(serviceName)
	n.Run("sso oauth on", "https://"+serviceName)
	n.Has(n.Outcome("doctor", "--offline"), "certificate of "+serviceName)

	n.Refuses("cluster name www."+domain, "belongs to a site")
	n.Run("cluster name new."+domain, `"former_names":["`+serviceName, `"issuer":"https://`+serviceName)
	uses("new." + domain)
	v.Get("https://" + serviceName + "/login").Is(http.StatusOK)
	take := "site add old --host " + serviceName
	n.Refuses(take, "belongs to the mail server")
	n.Run("cluster name --forget " + serviceName)
	n.Run(take)
	n.Run("cluster name --forget new." + domain)
	uses("mx1." + domain)
}

// The name leads to an address of no node, and the authority reaches a node that does not order.
func TestServiceNameBehindABalancer(t *testing.T) {
	t.Parallel()
	z := harness.NewZone(t, serviceName+". A 127.0.0.1")
	c := newClusterWithFlags(t, []string{"--resolver", z.Address})
	a := harness.NewAuthority(t, z, c.Nodes[1].At("http"), c.Nodes[1].At("https"))
	if c.Leader() == c.Nodes[1] {
		c.HandOver(c.Nodes[0])
	}
	c.Nodes[2].Command("", "cluster", "name", serviceName)
	for _, n := range c.Nodes {
		harness.Office{Node: n}.Until("cluster name", serviceName)
	}
	a.Agree(c.Nodes[0], "auto")
	for _, n := range c.Nodes {
		n.Wait("showing the certificate", func() bool { return a.Shows(t, n.At("imaps"), serviceName) })
		out, _ := harness.Tool(t, "", "openssl", "s_client", "-connect", n.At("imaps"), "-noservername",
			"-CAfile", a.Issued, "-verify_hostname", serviceName, "-brief")
		harness.WantAll(t, out, "Verification: OK")
		harness.NewSiteVisitor(n).Get("https://"+serviceName+"/mail/config-v1.1.xml?emailaddress=admin@"+domain).
			Is(http.StatusOK, "<hostname>"+serviceName+"<")
	}
	page := c.Nodes[0].Caller(t).Enter("admin", harness.Password).Until("/admin/cluster", "IN CNAME "+serviceName)
	if strings.Contains(page, serviceName+". 60 IN A") {
		t.Error("the page asks to replace the balancer's address")
	}
}
