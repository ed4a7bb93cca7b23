//! The flags that decide which backups stay.

use hcp::etcd::backup::Retention;

#[derive(clap::Args)]
#[command(next_help_heading = "Retention")]
pub(crate) struct Keep {
    /// Keep this many of the newest backups
    #[arg(long = "keep-last", value_name = "NUMBER", default_value_t = Retention::default().last)]
    last: usize,
    /// Keep one backup for each of this many hours
    #[arg(long = "keep-hourly", value_name = "NUMBER", default_value_t = Retention::default().hourly)]
    hourly: usize,
    /// Keep one backup for each of this many days
    #[arg(long = "keep-daily", value_name = "NUMBER", default_value_t = Retention::default().daily)]
    daily: usize,
    /// Keep one backup for each of this many weeks
    #[arg(long = "keep-weekly", value_name = "NUMBER", default_value_t = Retention::default().weekly)]
    weekly: usize,
    /// Keep one backup for each of this many months
    #[arg(long = "keep-monthly", value_name = "NUMBER", default_value_t = Retention::default().monthly)]
    monthly: usize,
}

impl Keep {
    pub(crate) fn retention(&self) -> Retention {
        let mut rules = Retention::default();
        (rules.last, rules.hourly, rules.daily) = (self.last, self.hourly, self.daily);
        (rules.weekly, rules.monthly) = (self.weekly, self.monthly);
        rules
    }
}
