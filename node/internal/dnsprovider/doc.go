// Package dnsprovider changes DNS records at the service that hosts their zone: a server that
// accepts dynamic updates (RFC 2136), or a provider's API through libdns.
//
// A [Provider] holds the credentials for one zone, and the [Store] keeps providers in the replicated
// state. Records are added and removed one by one, never as whole sets, and every change is read
// back, because servers and APIs silently ignore some. Which records to change is up to the callers:
// node/zone for a domain's records, and node/certs for ACME challenges.
//
// A removed domain's credentials are deleted after a week, unless other names need them.
package dnsprovider
