package bench

import (
	"fmt"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"trivet/internal/testkit/freeport"
	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// siteServer is one of those that are compared.
type siteServer struct {
	name, address string
	pid           int
}

func siteNginx(t *testing.T, n *harness.Node, root, upstream string) siteServer {
	address := freeport.Addr(t)
	cert, key := harness.SiteCertificate(t, harness.SiteHost)
	dir := harness.SiteFiles{"conf": fmt.Sprintf(`daemon off; master_process off; pid pid; events {}
		http { access_log off; keepalive_requests 1000000; ssl_protocols TLSv1.3;
			upstream up { server %s; keepalive 64; }
			server { listen %s ssl http2; ssl_certificate %s; ssl_certificate_key %s; root %s;
				location /proxy { proxy_pass http://up; proxy_http_version 1.1;
					proxy_set_header Connection ""; } } }`,
		upstream, address, cert, key, root)}.Folder(t)
	return siteServer{"nginx", address,
		harness.SiteProgram(t, n, address, "nginx", "-e", "stderr", "-p", dir, "-c", dir+"/conf")}
}

// load asks for a path on 16 connections.
func (s siteServer) load(t *testing.T, path string, flags ...string) *exec.Cmd {
	return need.Command(t, "h2load", append(flags, "-c16", "--connect-to", s.address, harness.SiteURL+path)...)
}

// rate is the requests that a second of the server's processor time answers.
func (s siteServer) rate(t *testing.T, path, protocol string, requests int) float64 {
	before := processorTime(s.pid)
	out, err := s.load(t, path, "--npn-list", protocol, "-n", strconv.Itoa(requests)).CombinedOutput()
	if err != nil || !strings.Contains(string(out), fmt.Sprint(" ", requests, " 2xx")) {
		t.Fatalf("%s: %v\n%s", s.name, err, out)
	}
	return float64(requests) / (processorTime(s.pid) - before).Seconds()
}

func siteMedian(values []float64) float64 {
	slices.Sort(values)
	return values[len(values)/2]
}

// It measures, so it runs alone: make benchsites.
func TestBenchSites(t *testing.T) {
	need.Long(t, "make benchsites")
	rounds := harness.Number(t, "TRIVET_BENCH_ROUNDS", 3)
	need.Program(t, "h2load")
	n, data := harness.NewSiteNode(t), make([]byte, 10_000_000)
	rand.NewChaCha8([32]byte{}).Read(data)
	up := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Write(data[:2000])
	}))
	defer up.Close()
	files := harness.SiteFiles{"2k.png": string(data[:2000]), "100k.png": string(data[:100_000]),
		"10m.png":   string(data),
		"site.toml": "rule = [{path = '/proxy', proxy = ['" + up.URL + "']}]"}
	harness.SiteDeploy(n, files)
	root := files.Folder(t)
	caddy, pid := harness.SiteCaddy(t, n, root, "reverse_proxy /proxy "+up.URL)
	servers := []siteServer{{"Trivet", n.At("https"), n.Process.Process.Pid}, {"Caddy", caddy, pid},
		siteNginx(t, n, root, up.Listener.Addr().String())}
	t.Run("requests", func(t *testing.T) { siteRates(t, servers, rounds) })
	t.Run("mail", func(t *testing.T) { siteMailLatency(t, n, servers, rounds) })
}

func siteRates(t *testing.T, servers []siteServer, rounds int) {
	for i, path := range []string{"/2k.png", "/100k.png", "/10m.png", "/proxy"} {
		requests := []int{6000, 1500, 16, 3000}[i]
		for _, protocol := range []string{"http/1.1", "h2"} {
			var rates [3][]float64
			for range rounds {
				for j, s := range servers {
					rates[j] = append(rates[j], s.rate(t, path, protocol, requests))
				}
			}
			t.Logf("%-9s %-8s Trivet %6.0f, Caddy %6.0f, nginx %6.0f requests per processor second",
				path, protocol, siteMedian(rates[0]), siteMedian(rates[1]), siteMedian(rates[2]))
		}
	}
}

// siteMailLatency times deliveries without load, at 2,000 requests a second, and flat out.
func siteMailLatency(t *testing.T, n *harness.Node, servers []siteServer, rounds int) {
	var times [4][]float64
	for range rounds {
		for i, load := range []*exec.Cmd{need.Command(t, "true"),
			servers[0].load(t, "/2k.png", "-D20", "--rps=125"), servers[0].load(t, "/2k.png", "-D20"),
			servers[1].load(t, "/2k.png", "-D20")} {
			times[i] = append(times[i], siteDeliveriesUnder(t, n, load)...)
		}
	}
	for i, name := range []string{"no load", "2,000 requests/s", "flat out", "Caddy flat out"} {
		t.Logf("delivery, %-16s %5.2f ms, %.2f times", name, siteMedian(times[i]),
			siteMedian(times[i])/siteMedian(times[0]))
	}
}

func siteDeliveriesUnder(t *testing.T, n *harness.Node, load *exec.Cmd) (millis []float64) {
	c, err := harness.DialSMTP(n.At("smtp"))
	if err == nil {
		defer c.Close()
		err = load.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer load.Wait()
	defer load.Process.Kill()
	for range 60 {
		time.Sleep(10 * time.Millisecond)
		m, begun := harness.NewMail(rand.Uint64(), 5000, "admin@"+domain), time.Now()
		if err := c.Send(m); err != nil {
			t.Fatal(err)
		}
		millis = append(millis, time.Since(begun).Seconds()*1000)
	}
	return millis[10:] // the load needs a moment to connect
}
