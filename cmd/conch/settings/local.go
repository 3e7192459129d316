package settings

// readLocal refuses the settings that are about other machines, if the cluster is local or is to be.
func (l *loader) readLocal(wrong *Problems) {
	if l.Config.Local = l.FoundsLocal || l.peer.Info.Local && !l.Enrolls; !l.Config.Local {
		return
	}
	for _, flag := range []string{"listen", "advertise", "voters", "replace-after"} {
		if l.has(flag) {
			wrong.Add(flag, " does not go with a local cluster, which has one member and listens only on the loopback")
		}
	}
	if l.Enrolls { // It has no client port unless it is given one.
		l.ClientAddr = l.serve
	}
}
