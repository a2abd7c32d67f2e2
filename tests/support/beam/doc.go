// Package beam starts Erlang and Elixir nodes for tests, on the installed OTP 25, on OTP 27 in a
// Debian 13 chroot, and on the newest OTP of conda-forge. Each node evaluates the expressions that
// a test sends it.
package beam
