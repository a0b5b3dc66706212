package web

import (
	"encoding/xml"
	"net/http"
	"strconv"
	"strings"
)

// clientConfig is the autoconfig document that Thunderbird, Evolution, KMail and others read:
// https://www.bucksch.org/1/projects/thunderbird/autoconfiguration/config-file-format.html
type clientConfig struct {
	XMLName  xml.Name       `xml:"clientConfig"`
	Version  string         `xml:"version,attr"`
	Provider clientProvider `xml:"emailProvider"`
	Book     *clientDAV     `xml:"addressBook"`
	Calendar *clientDAV     `xml:"calendar"`
	OAuth    *clientOAuth   `xml:"oAuth2"`
}

type clientDAV struct {
	Type           string   `xml:"type,attr"`
	UserName       string   `xml:"username"`
	Authentication []string `xml:"authentication"`
	URL            string   `xml:"serverURL"`
}

type clientProvider struct {
	ID        string         `xml:"id,attr"`
	Domain    string         `xml:"domain"`
	Name      string         `xml:"displayName"`
	ShortName string         `xml:"displayShortName"`
	Incoming  []clientServer `xml:"incomingServer"`
	Outgoing  []clientServer `xml:"outgoingServer"`
}

type clientServer struct {
	Type           string   `xml:"type,attr"`
	Host           string   `xml:"hostname"`
	Port           int      `xml:"port"`
	SocketType     string   `xml:"socketType"`
	Authentication []string `xml:"authentication"`
	UserName       string   `xml:"username"`
}

// autoconfigPrefix precedes the domain in the name of the autoconfig host.
const autoconfigPrefix = "autoconfig."

// serveThunderbird serves the autoconfig document for the address in the query, or else for the
// host's domain.
func (d *discovery) serveThunderbird(w http.ResponseWriter, r *http.Request) {
	domain := strings.TrimPrefix(d.hostOf(r), autoconfigPrefix)
	if address := r.URL.Query().Get("emailaddress"); address != "" {
		named, ok := domainOfAddress(address)
		if !ok {
			answer(w, http.StatusBadRequest, "emailaddress is not a valid address")
			return
		}
		domain = named
	}

	services, ok := d.services(w, r, domain)
	if !ok {
		return
	}

	answerXML(w, clientConfig{Version: "1.1", Provider: clientProvider{
		ID: services.Domain, Domain: services.Domain, Name: "Mail of " + services.Domain, ShortName: services.Domain,
		Incoming: append(thunderbirdServers("imap", services.Host, services.IMAPS, services.IMAP),
			thunderbirdServers("pop3", services.Host, services.POP3S, services.POP3)...),
		Outgoing: thunderbirdServers("smtp", services.Host, services.Submissions, services.Submission),
	}, Book: thunderbirdDAV("carddav", services), Calendar: thunderbirdDAV("caldav", services)}.
			withOAuth(services.OAuth, r.UserAgent()))
}

func thunderbirdDAV(kind string, s Services) *clientDAV {
	if s.DAV == 0 {
		return nil
	}
	host := strings.TrimSuffix(s.Host+":"+strconv.Itoa(s.DAV), ":443")
	return &clientDAV{kind, "%EMAILADDRESS%", []string{"http-basic"}, "https://" + host + "/dav/"}
}

// thunderbirdServers returns the endpoints of one service, implicit TLS first (RFC 8314 section 3).
func thunderbirdServers(kind, host string, implicit, starttls int) []clientServer {
	var servers []clientServer
	add := func(port int, socket string) {
		if port != 0 {
			// Every client supports a plaintext password inside TLS.
			servers = append(servers, clientServer{kind, host, port, socket, []string{"password-cleartext"}, "%EMAILADDRESS%"})
		}
	}

	add(implicit, "SSL")
	add(starttls, "STARTTLS")
	return servers
}

// answerXML writes v as an XML response.
func answerXML(w http.ResponseWriter, v any) {
	body, err := xml.MarshalIndent(v, "", "  ")
	if err != nil {
		answer(w, http.StatusInternalServerError, "internal error")
		return
	}

	w.Header().Set("Content-Type", "application/xml; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.Header().Set("Cache-Control", "no-store")
	_, _ = w.Write(append([]byte(xml.Header), body...)) // fails only when the client has gone away
}
