// Package zone generates the DNS records that hosted domains must publish, checks them against the
// live DNS, and rotates DKIM keys. It never modifies DNS.
package zone
