//! The tests that start servers or other programs.

mod certificates;
mod control;
mod faults;
mod hosted_etcd;
mod kube_controllers;
mod kube_env;
mod kube_faults;
mod partition;
mod start_stop;
mod stores;
mod writer;
