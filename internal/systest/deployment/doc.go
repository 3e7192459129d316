// Package deployment tests the manual's recipes in a rolling deployment. It has only tests.
//
// A small shop is built from the text of the recipes, in Go and in Python under gunicorn. Three
// replicas serve steady requests, while two versions with a migration each are deployed, every peer
// restarts, and the leader is killed. A judge reads the log that the replicas write.
//
// The cluster's TTL is 30 seconds, so a wait for a lease cannot be mistaken for a busy machine: requests
// fail during such a wait, or they go on while nobody leads.
//
// Run the deployment with .ci/run deployment, which installs gunicorn.
package deployment
