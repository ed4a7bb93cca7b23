//! Simulates the rollout of a pool with several strategies, prints the timelines and draws them side by side.
//!
//! ```sh
//! cargo run -p hcp-examples --example simulate_rollout -- examples/data/rollout.yaml target/rollout.svg
//! ```
//!
//! The `events` of the pool happen in every run. The exit code is 2 if a file cannot be used.
#![expect(clippy::print_stdout, reason = "an example prints")]

mod usage;

use std::fmt::Write as _;
use std::fs;
use std::process::ExitCode;

use hcp_core::Printable;
use hcp_core::input::Input;
use hcp_nodepool::simulate::{Comparison, Scenario, Timeline};

type Result<T = ()> = std::result::Result<T, Box<dyn std::error::Error>>;

fn main() -> ExitCode {
    let args = usage::arguments(include_str!("simulate_rollout.rs"), |words| words.len() == 2);
    simulate(&args[0], &args[1]).unwrap_or_else(|error| {
        eprintln!("{error}");
        ExitCode::from(2)
    })
}

fn simulate(input: &str, picture: &str) -> Result<ExitCode> {
    if fs::canonicalize(picture).is_ok_and(|picture| fs::canonicalize(input).ok() == Some(picture))
    {
        return Err(format!("{picture} is also the input; write to another file").into());
    }
    let comparison = Comparison::from_input(&Input::read([input])?)?;
    let panels = comparison.run();
    for (name, timeline) in &panels {
        println!("{}\n{timeline}", Printable::new(name));
    }
    fs::write(picture, draw(&comparison.pool, &panels)?)
        .map_err(|error| format!("{picture}: {error}"))?;
    println!("{picture} compares them");
    Ok(ExitCode::SUCCESS)
}

const LAYERS: [(&str, &str); 4] = [
    ("new version", "#2f9e5b"),
    ("old version", "#7fb2e5"),
    ("being emptied", "#f0a830"),
    ("starting or updating", "#d0d4d9"),
];

/// Draws a panel for each run: the machines over time, and a dashed line at the wanted number of nodes.
fn draw(pool: &Scenario, panels: &[(String, Timeline)]) -> Result<String> {
    let (mut svg, mut bottom, wanted) = (String::new(), 80, pool.nodes.max(1) as usize);
    let longest = panels.iter().map(|(_, it)| it.minutes.len()).max().unwrap_or(1);
    for (place, (name, colour)) in LAYERS.iter().enumerate() {
        let left = 310 + place * 130;
        writeln!(svg, "<path d='M{left} 56h12v12h-12z' fill='{colour}'/>")?;
        writeln!(svg, "<text x='{}' y='67'>{name}</text>", left + 18)?;
    }
    for (name, timeline) in panels {
        let (least, most) = (timeline.fewest_in_service(), timeline.most_machines());
        let height = |nodes: usize| nodes * 60 / wanted;
        bottom += height(most).max(60) + 30;
        for (minute, at) in timeline.minutes.iter().enumerate() {
            let x = |minute: usize| 310 + minute * 580 / longest;
            let (left, w, mut top) = (x(minute), x(minute + 1) - x(minute), bottom);
            let nodes = [at.updated, at.old, at.draining, at.unavailable];
            for ((_, colour), high) in LAYERS.iter().zip(nodes.map(height)) {
                top -= high;
                writeln!(svg, "<path d='M{left} {top}h{w}v{high}h-{w}z' fill='{colour}'/>")?;
            }
        }
        let done = if timeline.finished { "done" } else { "not done" };
        let took = format!("{done} after {} minutes", timeline.minutes.len());
        let counts = format!("at least {least} in service, up to {most} machines");
        let name = Printable::new(name).to_xml();
        let (line, name) = (bottom - 60, format!("<tspan font-weight='bold'>{name}</tspan>"));
        writeln!(svg, "<path d='M310 {line}h580' stroke='black' stroke-dasharray='5 4'/>")?;
        writeln!(svg, "<text x='896' y='{}'>{wanted} wanted</text>", line + 5)?;
        for (row, text) in [name, took, counts].iter().enumerate() {
            writeln!(svg, "<text x='24' y='{}'>{text}</text>", line + 16 + row * 19)?;
        }
    }
    for minute in (0..=longest).step_by(30) {
        let x = 310 + minute * 580 / longest;
        writeln!(svg, "<text x='{x}' y='{}'>{minute} min</text>", bottom + 20)?;
    }
    let [from, to] = [&pool.from, &pool.to].map(|text| Printable::new(text).to_xml());
    let height = bottom + 36;
    Ok(format!(
        "<svg xmlns='http://www.w3.org/2000/svg' viewBox='0 0 980 {height}' font-family='sans-serif'
 font-size='13' shape-rendering='crispEdges'><path d='M0 0h980v{height}H0z' fill='white'/><text x='24' y='36' font-size='20'
 font-weight='bold'>Ways to take {wanted} nodes from {from} to {to}</text>\n{svg}</svg>\n"
    ))
}
