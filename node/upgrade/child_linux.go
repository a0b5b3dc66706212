package upgrade

import "syscall"

// endWithParent returns attributes with which a process does not outlive a check that is killed.
func endWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
