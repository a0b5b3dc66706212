// Package priority lets background work yield the processor to the clients' requests.
package priority
