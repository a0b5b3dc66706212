// Package pki provides the key generation, serial numbers and PEM encoding shared by the cluster's
// certificate authority and by self-signed certificates.
package pki
