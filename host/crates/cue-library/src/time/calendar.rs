//! Gregorian calendar arithmetic over the full range of 64-bit Unix time, which date crates do not
//! cover.

/// A civil date and time, with its offset from UTC.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DateTime {
    pub(crate) year: i64,
    /// From 1.
    pub(crate) month: i64,
    /// From 1.
    pub(crate) day: i64,
    pub(crate) hour: i64,
    pub(crate) minute: i64,
    pub(crate) second: i64,
    pub(crate) nanosecond: i64,
    /// Seconds east of UTC.
    pub(crate) offset: i64,
}

const SECONDS_OF_DAY: i64 = 86_400;

/// Seconds from Go's absolute epoch to the Unix epoch. Go counts from there in a wrapping `u64`.
const BEFORE_1970: i128 = 62_135_596_800 + (730_692_556 * 146_097 + 306) * SECONDS_OF_DAY as i128;

impl DateTime {
    /// Converts Unix time to a UTC date and time.
    pub(crate) fn from_unix(seconds: i64, nanoseconds: i64) -> Self {
        let seconds = seconds.wrapping_add(nanoseconds.div_euclid(1_000_000_000));
        let wrapped = (i128::from(seconds) + BEFORE_1970).rem_euclid(1 << 64) - BEFORE_1970;
        let days = wrapped.div_euclid(i128::from(SECONDS_OF_DAY));
        let rest = wrapped.rem_euclid(i128::from(SECONDS_OF_DAY));
        let (year, month, day) = civil_date(days);
        let rest = rest as i64;
        Self {
            year,
            month,
            day,
            hour: rest / 3_600,
            minute: rest / 60 % 60,
            second: rest % 60,
            nanosecond: nanoseconds.rem_euclid(1_000_000_000),
            offset: 0,
        }
    }

    /// Unix time in seconds.
    pub(crate) fn unix(&self) -> i64 {
        let days = days_since_epoch(self.year, self.month, self.day);
        days * SECONDS_OF_DAY + self.hour * 3_600 + self.minute * 60 + self.second - self.offset
    }

    /// The same time in UTC.
    pub(crate) fn utc(&self) -> Self {
        Self::from_unix(self.unix(), self.nanosecond)
    }

    /// The day of the week, Sunday is 0.
    pub(crate) fn weekday(&self) -> usize {
        (days_since_epoch(self.year, self.month, self.day) + 4).rem_euclid(7) as usize
    }

    /// The day of the year, from 1.
    pub(crate) fn day_of_year(&self) -> i64 {
        days_since_epoch(self.year, self.month, self.day) - days_since_epoch(self.year, 1, 1) + 1
    }
}

/// Days from 1970-01-01 to a date.
///
/// This is the inverse of [`civil_date`]. An era is 400 years or 146,097 days, and 719,468 days lie
/// between 0000-03-01 and 1970-01-01.
fn days_since_epoch(year: i64, month: i64, day: i64) -> i64 {
    // Start the year in March, so that the leap day comes last.
    let (year, month) = if month > 2 {
        (year, month - 3)
    } else {
        (year - 1, month + 9)
    };
    let era = year.div_euclid(400);
    let of_era = year.rem_euclid(400);
    let of_year = (153 * month + 2) / 5 + day - 1;
    era * 146_097 + of_era * 365 + of_era / 4 - of_era / 100 + of_year - 719_468
}

/// The year, month and day that is `days` after 1970-01-01.
///
/// This is Howard Hinnant's `civil_from_days`. It counts from 0000-03-01, which is 719,468 days
/// before 1970, in eras of 400 years or 146,097 days. Years start in March so that the leap day
/// comes last, and five months from there have 153 days.
fn civil_date(days: i128) -> (i64, i64, i64) {
    let days = days + 719_468;
    let era = days.div_euclid(146_097) as i64;
    let of_era = days.rem_euclid(146_097) as i64;
    let year = (of_era - of_era / 1_460 + of_era / 36_524 - of_era / 146_096) / 365;
    let of_year = of_era - (365 * year + year / 4 - year / 100);
    let month = (5 * of_year + 2) / 153;
    let day = of_year - (153 * month + 2) / 5 + 1;
    let year = year + era * 400;
    if month < 10 {
        (year, month + 3, day)
    } else {
        (year + 1, month - 9, day)
    }
}

pub(crate) fn is_leap(year: i64) -> bool {
    year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
}

/// How many days a month has; the month is from 1 to 12.
pub(crate) fn days_in(month: i64, year: i64) -> i64 {
    match month {
        2 if is_leap(year) => 29,
        2 => 28,
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}
