// Package idptest has identity providers for tests, on loopback: a domain controller with the
// recorded entries and refusals of Samba, and OpenID providers that answer as the documentation of
// Microsoft Entra ID and Google, and the source of Keycloak, say. Only tests import it.
package idptest
